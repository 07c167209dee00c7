# Tests an application without Rust: regression cases and a short search for each merge request, and a hunt in scheduled pipelines.
#
# Copy it to .gitlab-ci.yml, set the variable SHAKETABLE_WHEEL to the URL or path of a wheel, and name your suite, your scenario or both below.
#
# Shaketable needs user namespaces, which a runner's containers forbid by default. Give a runner the tag `shaketable`, and
# these lines in its config.toml, with the content of docs/examples/seccomp.json in place of PROFILE:
#
#     [runners.docker]
#     security_opt = ["apparmor=unconfined", '''seccomp=PROFILE''']
#
# The job `images` uses Docker-in-Docker, so it needs a runner with `privileged = true`, such as those of GitLab.com.
variables:
  SCENARIO: "" # A scenario or a Compose file, such as `app.toml`.
  SUITE: "" # An existing test suite, such as `pytest tests/integration`. Install its dependencies first.

workflow:
  rules:
    - if: $CI_PIPELINE_SOURCE == "merge_request_event" || $CI_PIPELINE_SOURCE == "schedule"

images:
  stage: build
  image: docker:28 # Docker 29 defaults to the containerd store, from which `docker save` can omit layers.
  services:
    - docker:28-dind
  script:
    - docker compose pull --ignore-buildable
    - docker compose build
    - mkdir -p images
    # Docker may save an image that is pinned by digest without its name, so the file has to carry the name.
    - |
      for image in $(docker compose config --images); do
        docker save -o "images/$(echo "$image" | tr '/:@' ___).tar" "$image"
      done
  artifacts:
    paths: [images] # A self-managed GitLab allows only 100 MB by default.
    expire_in: 1 day

shaketable:
  stage: test
  tags: [shaketable]
  image: python:3.15-slim
  timeout: 4h
  before_script:
    - pip install "$SHAKETABLE_WHEEL"
  script:
    - |
      if [ -z "$SUITE$SCENARIO" ]; then echo "set SUITE or SCENARIO" >&2; exit 2; fi
      mkdir -p scenarios/regressions
      status=0
      if [ -n "$(find scenarios/regressions -name '*.toml')" ]; then
        shaketable regress run --junit shaketable-out/junit-regressions.xml || status=$?
      fi
      if [ -n "$SUITE" ]; then
        if [ "$CI_PIPELINE_SOURCE" != schedule ]; then search="--from 0"; else search="--for 1h"; fi
        reports="--junit shaketable-out/junit.xml --report shaketable-out/suite.html"
        eval "shaketable test $search --known scenarios/regressions $reports -- $SUITE" || status=$?
      fi
      reports="--junit shaketable-out/junit-scenario.xml --report shaketable-out/report.html"
      if [ -n "$SCENARIO" ] && [ "$CI_PIPELINE_SOURCE" != schedule ]; then
        shaketable run "$SCENARIO" --strategy auto --seeds 0..32 $reports || status=$?
      elif [ -n "$SCENARIO" ]; then
        shaketable hunt "$SCENARIO" --for 2h $reports || status=$?
      fi
      exit $status
  artifacts:
    when: always
    paths: [shaketable-out]
    reports:
      junit: shaketable-out/junit*.xml
