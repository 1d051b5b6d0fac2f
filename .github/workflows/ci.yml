name: ci
on:
  push:
  pull_request:
  schedule: [{cron: "17 3 * * *"}]
jobs:
  check:
    runs-on: ubuntu-latest
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v4
        with: {fetch-depth: 0} # the last release is compared with
      - uses: actions/setup-go@v5
        with: {go-version-file: go.mod}
      - run: .ci/run
  benchmarks: # to read, not to pass
    runs-on: ubuntu-latest
    continue-on-error: true
    steps:
      - uses: actions/checkout@v4
        with: {fetch-depth: 0}
      - uses: actions/setup-go@v5
        with: {go-version-file: go.mod}
      - run: make benchstat
  nightly:
    if: github.event_name == 'schedule'
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-go@v5
        with: {go-version-file: go.mod}
      - run: make build # with the profile, as for a release
      - run: make fuzz
      - run: make test-http2
      - run: MESHGW_FULL=1 go test -timeout 20m -run 'OthersOrderInPlaceOfAKilledNode|EveryNameKeepsACertificate|ChangedSetHolds|EndpointsOfASet|ListenersComeAndGo' ./internal/testing/e2e # take minutes
      - run: MESHGW_FULL=1 go test -timeout 3h ./internal/testing/yearsim # a year of 100,000 users a day
      - run: MESHGW_FULL=1 go test -timeout 2h -run SecondDay ./internal/testing/sim # whole nodes for two days
      - run: MESHGW_FULL=1 go test -timeout 20m -run TenThousand ./gossip ./roster
      - run: MESHGW_FULL=1 go test -timeout 20m -run FunctionsAreInTime ./internal/testing/e2e # 66 nodes
      - run: cd cmd/meshgw-xds && MESHGW_FULL=1 go test -timeout 10m -parallel 1 . # 50 clients
      - run: make vuln
  kubernetes:
    if: github.event_name == 'schedule'
    runs-on: ubuntu-latest
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-go@v5
        with: {go-version-file: go.mod}
      - uses: mamba-org/setup-micromamba@v2
      - run: sudo env "PATH=$PATH" make test-kubernetes
      - run: sudo env "PATH=$PATH" make test-kubernetes SUITE=all
        if: always()
      - uses: actions/upload-artifact@v4
        if: always()
        with: {name: gateway-api-reports, path: bin/kubernetes/reports}
  events:
    if: github.event_name == 'schedule'
    runs-on: ubuntu-latest
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-go@v5
        with: {go-version-file: go.mod}
      - uses: mamba-org/setup-micromamba@v2
      - run: sudo env "PATH=$PATH" MESHGW_FULL=1 make test-events
