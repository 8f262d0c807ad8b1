# The steps of .ci/run, one job each, and every night the third tier of tests, the packages and
# govulncheck. actionlint accepts this file, but no hosted service has run it.
name: CI

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  check:
    name: ${{ matrix.target }}
    strategy:
      fail-fast: false
      matrix:
        target: >-
          ${{ fromJSON((github.event_name == 'schedule' || github.event_name == 'workflow_dispatch')
          && '["test-long", "dist TARGETS=linux/amd64", "vulncheck"]'
          || '["build PGO=off", "lint", "test", "test-ci"]') }}
    runs-on: ubuntu-latest
    timeout-minutes: 120
    container: # "make tools" needs Debian, and tests make namespaces and mount loop devices
      image: golang:1.27-bookworm
      options: --privileged --init
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0 # tests build the earlier releases
          persist-credentials: false
      - run: git config --system --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/setup-node@v7 # The image has Go. Debian's Node.js and Python are too old
        with:
          node-version: "26"
          package-manager-cache: false
      - uses: actions/setup-java@v6
        with:
          distribution: temurin
          java-version: "25"
      - uses: stCarolas/setup-maven@v5.1
        with:
          maven-version: 3.10.3
      - uses: astral-sh/setup-uv@v10.0.1 # It has no major tags. actions/setup-python has builds only for Ubuntu
        with:
          enable-cache: false
      - run: uv python install && dirname "$(uv python find)" >>"$GITHUB_PATH"
      - uses: mamba-org/setup-micromamba@v3
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - run: make tools STRICT=1
      - run: make ${{ matrix.target }} STRICT=1
