##@ Nightly tests

# The workflow .github/workflows/ci.yml runs each of these targets as a job. Split a target that needs more than two
# hours on two cores.
NIGHTLY := test-dist cross site test-full test-e2e sim-full sim-year sim-new test-http2 test-release test-sso test-keycloak test-llm test-traefik test-servers race-e2e fuzz chaos \
	test-kubernetes test-gateway-api test-chart test-collector test-grpc-java test-events test-machines vuln
.PHONY: nightly nightly-targets
nightly: ## what CI runs every night, as root (many hours; Debian, micromamba)
	scripts/ci/run-steps $(NIGHTLY)

nightly-targets:
	@echo $(NIGHTLY)

# One test runs at a time, because some of them assert figures that hold only on a machine with no other work.
FULL_TEST := MESHGW_FULL=1 $(GO_TEST) -p 1 -parallel 1 -count=1 -shuffle=on -timeout 2h
.PHONY: test-full
test-full: ## every package at full size and in random order, except those of test-e2e, test-events, sim-full and sim-year
	$(FULL_TEST) $$(go list ./... | grep -vE '/(test/(e2e|sim|yearsim)|cmd/meshgw-events)$$')
	for m in $(MODULES); do (cd $$m && $(FULL_TEST) ./...) || exit; done

.PHONY: test-e2e
test-e2e: ## meshes of real processes at full size and in random order, with the documented time limits, as root (Debian)
	scripts/ci/install-tools.sh
	$(FULL_TEST) -tags root ./test/e2e

.PHONY: sim-full
sim-full: ## the simulation of whole nodes at full size and in random order, with two days of uptime
	$(FULL_TEST) ./test/sim

.PHONY: sim-year
sim-year: ## a simulated year of changes to the replicated states
	$(FULL_TEST) ./test/yearsim

.PHONY: sim-new
sim-new: FROM := $(shell date -u +%Y%m%d)000
sim-new: SEEDS = 200
sim-new: replay-overlay ## check that a seed replays, and try 200 seeds that are new every day, in the way of make replay (an hour)
	$(call REPLAY_TEST,replay)
	$(call REPLAY_TEST,seeds)

.PHONY: race-e2e
race-e2e: ## real processes under the race detector (an hour)
	$(GO_TEST) $(RACE) -p 1 -parallel 1 -timeout 2h ./test/e2e ./cmd/meshgw-docker ./cmd/meshgw-events ./cmd/meshgw-xds ./cmd/meshgw-kubernetes/...

.PHONY: test-http2
test-http2: ## the tests with processes that are marked //test:http2, with HTTP/2 clients (minutes)
	tests=$$(scripts/ci/marked-tests http2 test/e2e) && MESHGW_HTTP2=1 go test -timeout 30m -run "$$tests" ./test/e2e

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
	go test -count=1 -timeout 30m -tags sso ./test/sso

.PHONY: test-keycloak
test-keycloak: ## logins and tokens with real Keycloak (minutes; Debian, micromamba)
	scripts/integration/test-keycloak

.PHONY: test-llm
test-llm: ## token limits with llama-server and the SDKs of OpenAI, Anthropic, Gemini and Ollama, as root (Debian, micromamba)
	scripts/ci/install-tools.sh node:nodejs npm:npm
	go test -count=1 -timeout 30m -tags llm ./test/llm

.PHONY: test-traefik
test-traefik: ## compare the oracle of meshgw-docker's generated test with real Traefik (micromamba)
	[ -x bin/traefik/bin/traefik ] || micromamba create --yes --quiet --prefix $(CURDIR)/bin/traefik --channel conda-forge 'traefik=3.7'
	go test -count=1 -timeout 30m ./cmd/meshgw-docker -run TestTheOracleAgreesWithTraefik -traefik $(CURDIR)/bin/traefik/bin/traefik -draws 400

.PHONY: test-servers
test-servers: ## the migration guides beside real proxies, request bodies with Django, the recipes for sellers, DNS discovery with Consul, and rules and dashboard with Prometheus, as root (Debian, micromamba)
	scripts/ci/install-tools.sh nginx:nginx haproxy:haproxy promtool:prometheus
	[ -x bin/servers/bin/consul ] || micromamba create --yes --quiet --prefix $(CURDIR)/bin/servers --channel conda-forge 'caddy=2.11' 'traefik=3.7' consul
	[ -x bin/duckdb/bin/duckdb ] || micromamba create --yes --quiet --prefix $(CURDIR)/bin/duckdb --channel conda-forge duckdb-cli
	[ -x bin/python/bin/pip ] || python3 -m venv bin/python
	bin/python/bin/pip install --quiet --upgrade django gunicorn pyuwsgi openapi-core standardwebhooks flask requests stripe
	PATH="$(CURDIR)/bin/servers/bin:$(CURDIR)/bin/duckdb/bin:$(CURDIR)/bin/python/bin:$$PATH" go test -count=1 -tags servers ./test/servers ./dataplane/upstream/discovery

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

.PHONY: test-grpc-java
test-grpc-java: ## meshgw-xds with gRPC for Java (Debian, micromamba)
	scripts/integration/test-grpc-java

.PHONY: test-events
test-events: ## meshgw-events at full size, with RabbitMQ, Kafka and JavaScript clients too, as root (minutes; micromamba)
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
	go test -timeout 30m $$(grep -rl test/fixedseed --include='*_test.go' . | xargs -n 1 dirname | sort -u) -rapid.seed=0 -rapid.checks=2000

.PHONY: chaos
chaos: ## every scenario that breaks a mesh of real processes, as root (minutes; see scripts/chaos/run --list)
	scripts/ci/install-tools.sh
	scripts/chaos/run

.PHONY: vuln
vuln: ## known vulnerabilities in what is compiled in
	for m in . $(MODULES); do go -C $$m run golang.org/x/vuln/cmd/govulncheck@v1.11.0 ./... || exit; done
