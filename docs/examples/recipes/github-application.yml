# Tests an application without Rust: regression cases for each pull request, and a hunt every night.
#
# Copy it to .github/workflows, set the variable SHAKETABLE_WHEEL to the URL or path of a wheel, and name your scenario below.
name: shaketable
on:
  pull_request:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:
permissions:
  contents: read
env:
  SCENARIO: app.toml
  SUITE: "" # An existing test suite, such as `pytest tests/integration`. Install its dependencies first.
  SHAKETABLE_NO_PAYLOADS: "1" # Pages and reports become artifacts, and payloads may have credentials.
  WHEEL: ${{ vars.SHAKETABLE_WHEEL }}
jobs:
  test:
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/checkout@v7
      - run: pipx install "$WHEEL"
      - run: sudo apparmor_parser --replace "$(dirname "$(realpath "$(command -v shaketable)")")/../share/shaketable/apparmor"
      - name: Save the images
        run: |
          docker compose pull --ignore-buildable
          docker compose build
          mkdir -p images
          docker compose config --images | xargs docker save -o images/all.tar
      - if: hashFiles('scenarios/regressions/*.toml') != ''
        run: shaketable regress run
      - if: env.SUITE != ''
        run: eval "shaketable test --junit shaketable-out/junit.xml -- $SUITE"
      - if: github.event_name == 'pull_request'
        run: shaketable run "$SCENARIO" --strategy auto --seeds 0..32 --report shaketable-out/report.html
      - if: github.event_name != 'pull_request'
        run: shaketable hunt "$SCENARIO" --for 2h --report shaketable-out/report.html
      - uses: actions/upload-artifact@v7
        if: ${{ !cancelled() }}
        with:
          name: report
          path: shaketable-out
