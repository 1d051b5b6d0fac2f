name: ci
on:
  push:
  pull_request:
  workflow_dispatch:
  schedule: [{cron: "17 3 * * *"}]
jobs:
  check: # make ci, with one job for each group of its steps
    runs-on: ubuntu-latest
    timeout-minutes: 60
    strategy:
      fail-fast: false
      matrix:
        group: [ci-checks, ci-tests, ci-system, ci-race, ci-packages]
    steps:
      - uses: actions/checkout@v4
        with: {fetch-depth: 0} # the last release is compared with
      - uses: actions/setup-go@v5
        with: {go-version-file: go.mod}
      - run: sudo env "PATH=$PATH" "GOCACHE=$(go env GOCACHE)" "GOMODCACHE=$(go env GOMODCACHE)" .ci/run ${{ matrix.group }}
      - run: sudo chown -R "$USER" "$(go env GOCACHE)" "$(go env GOMODCACHE)" # so that the caches can be saved
  macos:
    runs-on: macos-latest
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-go@v5
        with: {go-version-file: go.mod}
      - run: make test
  benchmarks: # to read, not to pass
    runs-on: ubuntu-latest
    continue-on-error: true
    steps:
      - uses: actions/checkout@v4
        with: {fetch-depth: 0}
      - uses: actions/setup-go@v5
        with: {go-version-file: go.mod}
      - run: make benchstat
  nightly-targets:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    runs-on: ubuntu-latest
    outputs:
      list: ${{ steps.make.outputs.list }}
    steps:
      - uses: actions/checkout@v4
      - id: make
        run: echo "list=$(make -s nightly-targets | jq -Rc 'split(" ")')" >>"$GITHUB_OUTPUT"
  nightly: # make nightly, with one job for each of its targets
    needs: nightly-targets
    runs-on: ubuntu-latest
    timeout-minutes: 150 # two hours for the target, and time to install and compile
    strategy:
      fail-fast: false
      matrix:
        target: ${{ fromJSON(needs.nightly-targets.outputs.list) }}
    steps:
      - uses: actions/checkout@v4
        with: {fetch-depth: 0} # a chaos scenario and test-release run the last release
      - uses: actions/setup-go@v5
        with: {go-version-file: go.mod}
      - uses: mamba-org/setup-micromamba@v2
      - if: matrix.target == 'test-machines' # the virtual machine is Debian, but the runner is Ubuntu
        run: sudo apt-get update && sudo apt-get install -y debian-archive-keyring
      - run: sudo env "PATH=$PATH" make ${{ matrix.target }}
      - uses: actions/upload-artifact@v4
        if: always() && matrix.target == 'test-gateway-api'
        with: {name: gateway-api-reports, path: bin/kubernetes/reports}
