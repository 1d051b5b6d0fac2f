GO_TOOL := go tool -modfile=$(CURDIR)/tools.mod
GOLINES := $(GO_TOOL) golangci-lint fmt --config .golangci-golines.yml
# gotestsum names the tests that failed at the end. Tests wait more than they compute, so more of them run at once than
# there are cores. make lint runs go vet, which would otherwise analyse all dependencies again for each set of build flags.
GO_TEST := $(GO_TOOL) gotestsum --hide-summary skipped -- -vet=off -p 4 -parallel 8 -timeout 30m
COMMIT = $(shell git describe --always --dirty --abbrev=12 --exclude '*' 2>/dev/null)
# All targets compile with the same flags, and so do the programs that tests build, so a package is compiled only once.
# The flags leave out the profile and the debugging information, which both make compiling much slower.
export GOFLAGS := $(GOFLAGS) -pgo=off -trimpath -gcflags=all=-dwarf=false
# Releases and benchmarks are optimised with the profile cmd/meshgw/default.pgo.
PGO := off
dist bench bench-tenants profile scale: PGO := auto
# Releases are built without cgo. The tests are too, so that they need no C compiler and share compiled packages with the programs.
export CGO_ENABLED := 0
# Development tools have a module of their own, which keeps their dependencies out of the programs.
MODULES := scripts
PROGRAMS := ./cmd/meshgw ./cmd/meshgw-docker ./cmd/meshgw-events ./cmd/meshgw-kubernetes ./cmd/meshgw-xds
# The packages of the four companion programs, and all other packages of this module.
COMPANIONS = $$(go list -find ./... | grep /cmd/meshgw-)
GATEWAY = $$(go list -find ./... | grep -v /cmd/meshgw-)
# Compiles packages with their tests, without linking a test program.
COMPILE_TESTS := list -export -test -f '{{/* print nothing */}}'
BUILD = go build -pgo=$(PGO) -ldflags '-s -w -X github.com/meshgw/meshgw/internal/version.commit=$(COMMIT)' -o bin/

##@ Everyday

.PHONY: help help-all
help:
	@$(MAKE) --no-print-directory help-all | sed '/^$$/,$$d'

help-all: ## list all targets, including those for releases, nightly tests and benchmarks
	@awk -F ':.*## ' '/^##@ /{printf "%s%s\n", n++ ? "\n" : "", substr($$0, 5)} /^[a-z0-9-]+:.*## /{printf "  %-18s %s\n", $$1, $$2}' $(MAKEFILE_LIST)

.PHONY: demo
demo: ## three regions under load: what breaks, and what clients notice, for 3 min
	@echo "Compiling meshgw. The first time this takes some minutes."
	$(BUILD) ./cmd/meshgw
	bin/meshgw demo --for 3m

.PHONY: run
run: ## a gateway with the routes of deploy/example, or, with UPSTREAM=URL, in front of that service
	@echo "Compiling meshgw. The first time this takes some minutes."
	@$(BUILD) ./cmd/meshgw
	bin/meshgw agent --drain 0s $(if $(UPSTREAM),--upstream '$(UPSTREAM)',deploy/example/routes.yaml)

.PHONY: test
test: ## test the gateway: unit tests, simulations, and smoke tests with real processes; needs only Go
	$(GO_TEST) -short -parallel 16 ./dataplane $(GATEWAY) # dataplane takes longest, so it starts first

.PHONY: build
build: ## bin/: all five programs, and the stock serf command
	$(BUILD) $(PROGRAMS) github.com/hashicorp/serf/cmd/serf

.PHONY: fmt
fmt: ## rewrite into house style
	$(GOLINES)
	$(GOLINES) # one run can leave a wrapped line too long, which make lint would report
	$(GO_TOOL) golangci-lint fmt
	for m in . $(MODULES); do go -C $$m mod tidy || exit; done

.PHONY: lint
lint: ## golangci-lint with the import rules, golines and actionlint; changes nothing
	$(GOLINES) --diff
	for m in . $(MODULES); do (cd $$m && $(GO_TOOL) golangci-lint run --allow-serial-runners --build-tags kubernetes,sso,llm) || exit; done
	for m in . $(MODULES); do go -C $$m mod tidy -diff || exit; done
	go run github.com/rhysd/actionlint/cmd/actionlint@v1.7.12 -shellcheck= -pyflakes=

.PHONY: check
check: lint apidiff compile test test-companions build cross-gateway test-long race ## the part of make ci that needs no root

##@ Building and releasing

.PHONY: build-gateway
build-gateway: ## only bin/meshgw and bin/serf
	$(BUILD) ./cmd/meshgw github.com/hashicorp/serf/cmd/serf

.PHONY: build-events
build-events: ## only bin/meshgw-events
	$(BUILD) ./cmd/meshgw-events

.PHONY: dist
dist: ## dist/: archives, packages, container image, Helm chart, bill of materials and checksums
	go -C scripts/release/dist build -o $(CURDIR)/bin/dist .
	GOFLAGS="$(GOFLAGS) -pgo=$(PGO)" bin/dist $(DIST)

.PHONY: site
site: scripts/site/node_modules/.package-lock.json ## scripts/site/.vitepress/dist: the manual as a website, with its links checked (needs Node.js 20 and npm)
	npm --prefix scripts/site run build

scripts/site/node_modules/.package-lock.json: scripts/site/package.json scripts/site/package-lock.json
	npm --prefix scripts/site ci --prefer-offline --ignore-scripts --no-audit --no-fund

.PHONY: tags
tags: ## create the Git tags that are missing for the releases in scripts/release/releases.txt
	scripts/release/tag-releases.sh

##@ Tests and checks of every change

.PHONY: test-companions
test-companions: ## the same tier of tests for the four companion programs and for scripts/; needs only Go
	$(GO_TEST) -short -parallel 16 $(COMPANIONS)
	for m in $(MODULES); do (cd $$m && $(GO_TEST) -short ./...) || exit; done

.PHONY: test-laptop
test-laptop: ## make test as an ordinary user, with one loopback address, few descriptors and a long TMPDIR (needs root)
	scripts/ci/as-on-a-laptop $(MAKE) --no-print-directory compile-gateway test

# go test compiles some packages while it runs the tests of others.
.PHONY: compile compile-gateway compile-programs
compile-gateway:
	go build ./cmd/meshgw github.com/hashicorp/serf/cmd/serf
	go $(COMPILE_TESTS) $(GATEWAY)

compile-programs:
	go build $(PROGRAMS) github.com/hashicorp/serf/cmd/serf

compile: compile-programs ## compile all tests and the programs that they start, so that no compiler runs beside them
	for m in . $(MODULES); do go -C $$m $(COMPILE_TESTS) ./... || exit; done

# The packages below the current directory that leave out tests under -short. That includes all tests that start a node
# as a process, and those that test-laptop skips. dataplane marks these tests instead, so that its others are not repeated.
LONG = $$(go list -f '{{.Dir}}' ./... | grep -v '/dataplane$$' | while read -r dir; do grep -qsE 'testing\.Short\(|programs\.Build\(|nodetest\.|testing/needs|\[short\]' "$$dir"/*_test.go "$$dir"/testdata/script/* && echo ".$${dir\#"$$PWD"}"; done)
# These packages of LONG keep all processors busy, so they run after the tests with processes.
HEAVY := ./internal/testing/sim ./internal/testing/scalesim ./internal/testing/yearsim ./quota ./routetable/replica
.PHONY: test-long
test-long: ## what make test leaves out: all tests with real processes, and the slowest others (needs bash, curl, Python 3)
	$(GO_TEST) ./internal/testing/e2e $$(echo "$(LONG)" | grep -vxF $(addprefix -e ,$(HEAVY)))
	$(GO_TEST) $(HEAVY)
	tests=$$(scripts/ci/marked-tests long dataplane) && $(GO_TEST) -run "$$tests" ./dataplane
	@# Go's test cache ignores files outside a test's own module, such as the sources of the gateway.
	for m in $(MODULES); do (cd $$m && $(GO_TEST) -count=1 $(LONG)) || exit; done

# The race detector leaves out the command meshgw, which is a client, and the packages that start no goroutines. In quota,
# failover and the simulation, it runs the tests that are marked //test:race. race-e2e runs the tests with processes.
UNRACED := /(cmd/meshgw|cmd/meshgw-kubernetes/internal/(derive|ingress|policy)|internal/testing/(e2e|sim|scalesim|yearsim)|auth|ban|crdt|doctor|failover|issuance|kong|quota|roster|routetable|trial)(/|$$)
TESTED = go list -f '{{if or .TestGoFiles .XTestGoFiles}}{{.ImportPath}}{{end}}' ./...
RACED = $$($(TESTED) | grep -vE '^[^/]*/[^/]*/[^/]*$(UNRACED)')
RACE := -race -exec '"$(CURDIR)/scripts/ci/race-test"'
.PHONY: race
race race-e2e: CGO_ENABLED := 1
race: ## the short tests of all five programs under the race detector (needs a C compiler)
	go $(COMPILE_TESTS) -race $(RACED) # so that no compiler runs beside the tests
	$(GO_TEST) $(RACE) -short $(RACED)
	tests=$$(scripts/ci/marked-tests race quota failover) && $(GO_TEST) $(RACE) -run "$$tests" ./quota ./failover
	tests=$$(scripts/ci/marked-tests race internal/testing/sim) && $(GO_TEST) $(RACE) -short -run "$$tests" ./internal/testing/sim
	cd scripts && $(GO_TEST) $(RACE) -short ./bench ./chaos/runner

ROOT_TESTS = $(shell grep -l '^//go:build root' internal/testing/e2e/*_test.go | xargs grep -ho '^func Test[A-Za-z0-9_]*' | cut -c 6- | paste -sd '|')
.PHONY: test-root
test-root: ## what needs Debian: network namespaces and partitions (iproute2, as root), slowhttptest, Chromium, Node.js, Prometheus
	scripts/ci/install-tools.sh
	$(GO_TEST) -parallel 4 -tags root -run '^($(ROOT_TESTS))$$' ./internal/testing/e2e

.PHONY: chaos-short
chaos-short: ## four scenarios that break a mesh of real processes, as root (two minutes)
	scripts/ci/install-tools.sh
	scripts/chaos/run --short --slack 10 name-conflict node-kill mixed-releases operators-week # CI's machine may have other work

# The results are discarded, so the compiler need not optimise them.
CROSS := -gcflags 'all=-N -l -dwarf=false'
.PHONY: cross cross-gateway
cross-gateway: ## check that the gateway compiles for macOS on arm64
	GOOS=darwin GOARCH=arm64 go build $(CROSS) -ldflags '-s -w' -o /dev/null ./cmd/meshgw

cross: ## check that the programs and their tests compile for macOS on arm64, and the gateway for Linux on arm64
	GOOS=darwin GOARCH=arm64 go build $(CROSS) -ldflags '-s -w' $(PROGRAMS)
	GOOS=darwin GOARCH=arm64 go $(COMPILE_TESTS) $(CROSS) ./...
	GOOS=linux GOARCH=arm64 go build $(CROSS) -ldflags '-s -w' -o /dev/null ./cmd/meshgw

.PHONY: apidiff
apidiff: ## no exported Go name of the newest version in scripts/release/releases.txt is gone or changed
	scripts/ci/apidiff.sh

.PHONY: fuzz-short
fuzz-short: ## every fuzz target for 200 inputs, the same in every run
	FUZZSEED=1 FUZZTIME=200x scripts/ci/fuzz.sh

.PHONY: test-dist
test-dist: ## build packages, image and chart, install each and send it a request, as root (Debian)
	scripts/ci/install-tools.sh rpm:rpm curl:curl
	$(MAKE) dist DIST='-platforms linux/amd64'
	cd scripts/release/dist && $(GO_TOOL) golangci-lint run --allow-serial-runners
	go -C scripts/release/dist test -vet=off -count=1 ./...

.PHONY: tools
tools: ## install the Debian packages that make ci needs, as root
	scripts/ci/install-tools.sh

# The workflow .github/workflows/ci.yml runs each of these groups as a job.
ci-checks := lint apidiff
ci-tests := test-laptop compile test-companions test-long
ci-system := compile-programs test-root chaos-short
ci-race := race
ci-packages := build cross-gateway
.PHONY: ci ci-tests ci-system ci-race ci-checks ci-packages
ci: ## what CI runs for every change: check, test-root and chaos-short, as root (Debian, Node.js 20)
	scripts/ci/run-steps $(ci-checks) # if one of these fails, no test starts
	scripts/ci/run-steps tools $(ci-tests) $(ci-system) $(ci-race) $(ci-packages)

ci-tests ci-system ci-race ci-checks ci-packages:
	scripts/ci/run-steps tools $($@)

.PHONY: release-check sim-short chaos-platform
release-check: ## the slow checks that a release needs besides make ci, as root on an idle machine (Debian, Node.js 20; an hour)
	scripts/ci/run-steps cross test-dist fuzz-short site test-release sim-short chaos-platform

sim-short:
	$(MAKE) --no-print-directory sim SEEDS=40

chaos-platform:
	scripts/ci/install-tools.sh
	scripts/chaos/run platform

##@ Nightly tests

# The workflow .github/workflows/ci.yml runs each of these targets as a job. Split a target that needs more than two
# hours on two cores.
NIGHTLY := test-dist cross site test-full test-e2e sim-full sim-year sim-new test-http2 test-release test-sso test-llm test-traefik race-e2e fuzz chaos \
	test-kubernetes test-gateway-api test-chart test-collector test-events test-machines vuln
.PHONY: nightly nightly-targets
nightly: ## what CI runs every night, as root (many hours; Debian, micromamba)
	scripts/ci/run-steps $(NIGHTLY)

nightly-targets:
	@echo $(NIGHTLY)

# One test runs at a time, because some of them assert figures that hold only on a machine with no other work.
FULL_TEST := MESHGW_FULL=1 $(GO_TEST) -p 1 -parallel 1 -count=1 -shuffle=on -timeout 2h
.PHONY: test-full
test-full: ## every package at full size and in random order, except those of test-e2e, test-events, sim-full and sim-year
	$(FULL_TEST) $$(go list ./... | grep -vE '/(internal/testing/(e2e|sim|yearsim)|cmd/meshgw-events)$$')
	for m in $(MODULES); do (cd $$m && $(FULL_TEST) ./...) || exit; done

.PHONY: test-e2e
test-e2e: ## meshes of real processes at full size and in random order, with the documented time limits, as root (Debian)
	scripts/ci/install-tools.sh
	$(FULL_TEST) -tags root ./internal/testing/e2e

.PHONY: sim-full
sim-full: ## the simulation of whole nodes at full size and in random order, with two days of uptime
	$(FULL_TEST) ./internal/testing/sim

.PHONY: sim-year
sim-year: ## a simulated year of changes to the replicated states
	$(FULL_TEST) ./internal/testing/yearsim

.PHONY: sim-new
sim-new: FROM := $(shell date -u +%Y%m%d)000
sim-new: SEEDS = 200
sim-new: replay-overlay ## check that a seed replays, and try 200 seeds that are new every day, in the way of make replay (an hour)
	$(call REPLAY_TEST,replay)
	$(call REPLAY_TEST,seeds)

.PHONY: race-e2e
race-e2e: ## real processes under the race detector (an hour)
	$(GO_TEST) $(RACE) -p 1 -parallel 1 -timeout 2h ./internal/testing/e2e ./cmd/meshgw-docker ./cmd/meshgw-events ./cmd/meshgw-xds ./cmd/meshgw-kubernetes/...

.PHONY: test-http2
test-http2: ## the tests with processes that are marked //test:http2, with HTTP/2 clients (minutes)
	tests=$$(scripts/ci/marked-tests http2 internal/testing/e2e) && MESHGW_HTTP2=1 go test -timeout 30m -run "$$tests" ./internal/testing/e2e

.PHONY: test-release
test-release: ## compare with the newest version in scripts/release/releases.txt, upgrade from it and go back; PREVIOUS=PATH saves building it (minutes)
	PREVIOUS='$(PREVIOUS)' scripts/release/test-release

# LemonLDAP::NG's portal, and the packages that it only recommends but needs for OpenID Connect.
LEMONLDAP := liblemonldap-ng-portal-perl libconvert-base32-perl libcrypt-openssl-bignum-perl libemail-sender-perl libgd-securityimage-perl \
	libimage-magick-perl libio-string-perl libmime-tools-perl libstring-random-perl libunicode-string-perl
.PHONY: test-sso
test-sso: ## log in at Glewlwyd and LemonLDAP::NG with Chromium and Firefox, as root (Debian)
	echo 'glewlwyd glewlwyd/config_type select No configuration' | debconf-set-selections # or the package sets up a database
	scripts/ci/install-tools.sh chromium:chromium firefox-esr:firefox-esr node:nodejs npm:npm sqlite3:sqlite3 glewlwyd:glewlwyd twiggy:twiggy \
		$(addprefix /usr/share/lemonldap-ng/bin/purgeCentralCache:,$(LEMONLDAP))
	go test -count=1 -timeout 30m -tags sso ./internal/testing/sso

.PHONY: test-llm
test-llm: ## token limits with llama-server and the SDKs of OpenAI, Anthropic, Gemini and Ollama, as root (Debian, micromamba)
	scripts/ci/install-tools.sh node:nodejs npm:npm
	go test -count=1 -timeout 30m -tags llm ./internal/testing/llm

.PHONY: test-traefik
test-traefik: ## compare the oracle of meshgw-docker's generated test with real Traefik (micromamba)
	[ -x bin/traefik/bin/traefik ] || micromamba create --yes --quiet --prefix $(CURDIR)/bin/traefik --channel conda-forge 'traefik=3.7'
	go test -count=1 -timeout 30m ./cmd/meshgw-docker -run TestTheOracleAgreesWithTraefik -traefik $(CURDIR)/bin/traefik/bin/traefik -draws 400

.PHONY: test-kubernetes
test-kubernetes: ## meshgw-kubernetes with a real Kubernetes API, and the official suite of the Gateway API, as root (minutes; micromamba)
	scripts/integration/test-kubernetes

.PHONY: test-gateway-api
test-gateway-api: ## the official suite alone, with all extended features; the same as make test-kubernetes SUITE=all
	SUITE=all scripts/integration/test-kubernetes

.PHONY: test-chart
test-chart: ## the Helm chart with Helm 3, Helm 4 and a real Kubernetes API (minutes; micromamba, openssl)
	scripts/integration/test-chart

.PHONY: test-collector
test-collector: build-gateway ## traces with the OTLP receiver of the OpenTelemetry Collector
	go -C scripts/integration/collector test -count=1 ./...

.PHONY: test-events
test-events: ## meshgw-events at full size, with RabbitMQ and JavaScript clients too, as root (minutes; micromamba)
	MESHGW_FULL=1 scripts/integration/test-events -test.shuffle=on

.PHONY: test-machines
test-machines: ## follow the guides with systemd and Docker in a virtual machine, and with Ansible, as root (Debian; minutes)
	scripts/ci/install-tools.sh qemu-system-x86_64:qemu-system-x86 depmod:kmod mke2fs:e2fsprogs ip:iproute2 curl:curl \
		ansible-playbook:ansible-core cloud-init:cloud-init
	[ -x /usr/lib/qemu/virtiofsd ] || scripts/ci/install-tools.sh /usr/libexec/virtiofsd:virtiofsd
	$(MAKE) dist DIST='-platforms linux/amd64 -only meshgw,meshgw-docker'
	scripts/integration/machines/automation
	scripts/integration/machines/run

.PHONY: fuzz
fuzz: ## every fuzz target, FUZZTIME each (default 30s), and property tests with values drawn anew
	scripts/ci/fuzz.sh
	go test -timeout 30m $$(grep -rl internal/testing/fixedseed --include='*_test.go' . | xargs -n 1 dirname | sort -u) -rapid.seed=0 -rapid.checks=2000

.PHONY: chaos
chaos: ## every scenario that breaks a mesh of real processes, as root (minutes; see scripts/chaos/run --list)
	scripts/ci/install-tools.sh
	scripts/chaos/run

.PHONY: vuln
vuln: ## known vulnerabilities in what is compiled in
	for m in . $(MODULES); do go -C $$m run golang.org/x/vuln/cmd/govulncheck@v1.9.0 ./... || exit; done

##@ Simulations and soak tests

# With -C instead of a package, go test shows the table of judged responses even if all tests pass.
SIM_TEST = tests=$$(scripts/ci/marked-tests $(1) internal/testing/sim) && MESHGW_FROM=$(FROM) MESHGW_SEEDS=$(SEEDS) \
	go test -C internal/testing/sim -vet=off -timeout 5h -run "$$tests"
REPLAY_TEST = export MESHGW_REPLAY=1; $(SIM_TEST) -overlay $(CURDIR)/bin/replay/overlay.json
FROM = 0
SEEDS = 1000
.PHONY: sim
sim: ## whole meshes in virtual time with faults: SEEDS seeds (default 1000), beginning with FROM (hours)
	$(call SIM_TEST,seeds)

.PHONY: replay
replay: FROM = $(or $(SEED),$(error name the seed, as in make replay SEED=17))
replay: SEEDS = 1
replay: replay-overlay ## the scenarios of one SEED, exactly alike in every run; V=1 prints all logs (minutes the first time)
	$(call REPLAY_TEST,seeds) $(if $(V),-v)

# The program runs in this directory, so that it edits the Go that compiles the simulation. In scripts, Go may switch to a
# newer toolchain.
.PHONY: replay-overlay
replay-overlay:
	go -C scripts build -o ../bin/replayoverlay ./chaos/replayoverlay
	bin/replayoverlay bin/replay

.PHONY: quota-sim
quota-sim: ## what docs/limits.md promises, by the gateway's own code in simulated meshes (minutes)
	go -C scripts run ./bench/quotasim

TRIALS ?= 1000
.PHONY: trial-sim
trial-sim: ## trials of route tables simulated, TRIALS of each kind (default 1000; minutes)
	tests=$$(scripts/ci/marked-tests trials trial) && MESHGW_TRIALS=$(TRIALS) go test -run "$$tests" -timeout 60m -v ./trial

MINUTES ?= 10
.PHONY: soak
soak: ## random faults under load for MINUTES (default 10), as root
	scripts/ci/install-tools.sh
	scripts/chaos/run --soak $(MINUTES)m

##@ Benchmarks

.PHONY: bench
bench: build-gateway ## meshgw beside nginx, HAProxy and, with micromamba, Caddy and Traefik (Debian; 25 minutes)
	scripts/ci/install-tools.sh taskset:util-linux wrk:wrk h2load:nghttp2-client haproxy:haproxy valgrind:valgrind
	go -C scripts build -o ../bin/bench ./bench
	[ -x bin/rivals/bin/traefik ] || ! command -v micromamba >/dev/null || \
		micromamba create --yes --quiet --prefix $(CURDIR)/bin/rivals --channel conda-forge caddy 'traefik>=3.7' redis-server
	nginx=$$(scripts/bench/newest-nginx.sh) && bin/bench -nginx "$$nginx" -rivals bin/rivals/bin $(BENCH)

.PHONY: bench-chart
bench-chart: ## draw docs/performance.svg from scripts/bench/results.json
	go -C scripts build -o ../bin/bench ./bench
	bin/bench chart scripts/bench/results.json >bin/performance.svg
	mv bin/performance.svg docs/performance.svg

.PHONY: bench-go
bench-go: ## the benchmarks that stand beside the code
	go test -run '^$$' -bench . -benchmem ./...

.PHONY: bench-gossip
bench-gossip: ## meshes of 10 to 200 nodes: join, spread of news, cost of an idle node (minutes)
	go test -run '^$$' -bench Mesh -benchtime 1x -timeout 30m ./gossip

.PHONY: bench-tenants
bench-tenants: build-gateway ## three real nodes with 1,000 and with 100,000 stored tenants (Linux; 10 minutes)
	go test -run '^$$' -bench Platform -benchtime 1x -timeout 30m ./node/internal/tenants -program "$(CURDIR)/bin/meshgw" -tenants 100000 $(BENCH)

.PHONY: benchstat
benchstat: ## those benchmarks against the newest version in scripts/release/releases.txt
	scripts/bench/benchstat.sh

.PHONY: scale
scale: build-gateway ## what a node of a mesh of 1,000 takes, the others played (5 minutes)
	go -C scripts run ./bench/crowd

.PHONY: profile
profile: build-gateway ## renew cmd/meshgw/default.pgo, by which the compiler optimises the gateway
	scripts/ci/install-tools.sh taskset:util-linux wrk:wrk h2load:nghttp2-client
	go -C scripts build -o ../bin/bench ./bench
	bin/bench -only meshgw -measure profile -seconds 40
