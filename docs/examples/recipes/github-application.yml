# Tests an application without Rust: regression cases and a short search for each pull request, and a hunt every night.
#
# Copy it to .github/workflows, set the variable SHAKETABLE_WHEEL to the URL or path of a wheel, and name your suite, your scenario or both below.
name: shaketable
on:
  pull_request:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:
permissions:
  contents: read
env:
  SCENARIO: "" # A scenario or a Compose file, such as `app.toml`.
  SUITE: "" # An existing test suite, such as `pytest tests/integration`. Install its dependencies first.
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
          # Docker may save an image that is pinned by digest without its name, so the file has to carry the name.
          for image in $(docker compose config --images); do
            docker save -o "images/$(echo "$image" | tr '/:@' ___).tar" "$image"
          done
      - name: Test
        run: |
          if [ -z "$SUITE$SCENARIO" ]; then echo "set SUITE or SCENARIO" >&2; exit 2; fi
          mkdir -p scenarios/regressions
          status=0
          if [ -n "$(find scenarios/regressions -name '*.toml')" ]; then shaketable regress run || status=$?; fi
          if [ -n "$SUITE" ]; then
            if [ "$GITHUB_EVENT_NAME" = pull_request ]; then search="--from 0"; else search="--for 1h"; fi
            reports="--junit shaketable-out/junit.xml --report shaketable-out/suite.html"
            eval "shaketable test $search --known scenarios/regressions $reports -- $SUITE" || status=$?
          fi
          if [ -n "$SCENARIO" ] && [ "$GITHUB_EVENT_NAME" = pull_request ]; then
            shaketable run "$SCENARIO" --strategy auto --seeds 0..32 --report shaketable-out/report.html || status=$?
          elif [ -n "$SCENARIO" ]; then
            shaketable hunt "$SCENARIO" --for 2h --report shaketable-out/report.html || status=$?
          fi
          exit $status
      - uses: actions/upload-artifact@v7
        if: ${{ !cancelled() }}
        with:
          name: report
          path: shaketable-out
