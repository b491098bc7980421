# Runs the checks of a pull request, of main or of a release, and the long targets once a week.
name: ci

on:
  pull_request:
  push:
    branches: [main]
  workflow_call:
  schedule:
    - cron: "17 2 * * 6"

permissions:
  contents: read

jobs:
  # Fills the cache of the test tools once for all other jobs, and lists the parts of .ci/run.
  tools:
    runs-on: ubuntu-latest
    timeout-minutes: 45
    outputs:
      parts: ${{ steps.list.outputs.parts }}
    steps:
      - uses: actions/checkout@fbc6f3992d24b796d5a048ff273f7fcc4a7b6c09 # v5.1.0
      - uses: ./.github/actions/go
      - run: make test-tools
      - id: list
        run: echo "parts=$(.ci/run --list | jq -cnR '[inputs] - ["test-tools"]')" >>"$GITHUB_OUTPUT"

  checks:
    needs: tools
    runs-on: ubuntu-latest
    timeout-minutes: 90
    strategy:
      fail-fast: false
      matrix:
        part: ${{ fromJSON(needs.tools.outputs.parts) }}
    steps:
      - uses: actions/checkout@fbc6f3992d24b796d5a048ff273f7fcc4a7b6c09 # v5.1.0
      - uses: ./.github/actions/go
        with:
          job: ${{ matrix.part }}
      - uses: ./.github/actions/test-inputs
      - run: .ci/run "$PART"
        env:
          PART: ${{ matrix.part }}

  # The race detector needs its own build of every dependency.
  race:
    needs: tools
    runs-on: ubuntu-latest
    timeout-minutes: 150
    steps:
      - uses: actions/checkout@fbc6f3992d24b796d5a048ff273f7fcc4a7b6c09 # v5.1.0
      - uses: ./.github/actions/go
      - uses: ./.github/actions/test-inputs
      - run: make test-race

  vulnerabilities:
    runs-on: ubuntu-latest
    steps:
      - uses: golang/govulncheck-action@b625fbe08f3bccbe446d94fbf87fcc875a4f50ee # v1.0.4
        with:
          go-version-input: "1.26"
          check-latest: true

  e2e:
    needs: tools
    if: github.event_name == 'schedule' || github.ref_type == 'tag'
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@fbc6f3992d24b796d5a048ff273f7fcc4a7b6c09 # v5.1.0
        with:
          fetch-depth: 0 # the upgrade tests build earlier revisions
      - uses: ./.github/actions/go
      - uses: ./.github/actions/test-inputs
      - run: make test-e2e

  ceph:
    if: github.event_name == 'schedule'
    runs-on: ubuntu-latest
    timeout-minutes: 60
    container:
      image: debian:12
      options: --privileged # for the test's network namespace
    steps:
      - run: |
          apt-get update -qq
          apt-get install -y -qq --no-install-recommends ca-certificates git make iproute2 ceph-mon ceph-mgr ceph-osd ceph-common
          git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/checkout@fbc6f3992d24b796d5a048ff273f7fcc4a7b6c09 # v5.1.0
      - uses: actions/setup-go@924ae3a1cded613372ab5595356fb5720e22ba16 # v6.5.0
        with:
          go-version-file: go.mod
      - run: make test-ceph

  long:
    needs: tools
    if: github.event_name == 'schedule'
    runs-on: ubuntu-latest
    strategy:
      fail-fast: false
      matrix:
        target: # the parts of test-long
          - test-real-clock
          - test-lives
          - test-sequences
          - test-scenarios LONG=true
          - test-race-operations
          # A job may take six hours, so each suite has its own.
          - test-real-servers SCENARIOS=./test/scenarios/controlplane
          - test-real-servers SCENARIOS=./test/scenarios/evacuation
          - test-real-servers SCENARIOS=./test/scenarios/hosts
          - test-real-servers SCENARIOS=./test/scenarios/nodeoperations
    steps:
      - uses: actions/checkout@fbc6f3992d24b796d5a048ff273f7fcc4a7b6c09 # v5.1.0
        with:
          fetch-depth: 0 # the upgrade tests build earlier revisions
      - uses: ./.github/actions/go
      - uses: ./.github/actions/test-inputs
      - run: make $TARGET
        env:
          TARGET: ${{ matrix.target }}
