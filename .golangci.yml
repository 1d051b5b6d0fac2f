version: "2"

linters:
  default: none
  enable:
    - bodyclose
    - containedctx # a context is an argument, never a field
    - copyloopvar
    - depguard # the import rules of ARCHITECTURE.md
    - errcheck
    - errorlint # errors.Is and errors.As, never ==
    - forbidigo # no clock in the pure packages
    - gochecknoinits
    - govet
    - ineffassign
    - misspell
    - modernize
    - nolintlint # every nolint names its linter and its reason
    - revive
    - staticcheck
    - thelper
    - unparam
    - unused
    - usetesting
    - zerologlint # every event ends in Msg or Send
  settings:
    depguard:
      rules:
        # The cores make decisions. They own no socket, file, goroutine or log.
        cores:
          files: ["**/{auth,ban,crdt,dnszone,doctor,failover,issuance,kong,ledger,quota,roster,routetable,spill,telemetry,trend,trial}/**.go", "**/internal/*/{endpointset,owned,pemfile,printable,protofields,textfile}/*.go", "!$test"]
          deny:
            - {pkg: github.com/meshgw/meshgw/admin, desc: the cores are the lowest layer}
            - {pkg: github.com/meshgw/meshgw/dataplane, desc: the cores are the lowest layer}
            - {pkg: github.com/meshgw/meshgw/gossip, desc: the cores are the lowest layer}
            - {pkg: github.com/meshgw/meshgw/node, desc: the cores are the lowest layer}
            - {pkg: os, desc: the cores do no I/O}
            - {pkg: net/http, desc: the cores do no I/O}
            - {pkg: github.com/meshgw/meshgw/internal/files, desc: the cores do no I/O}
            - {pkg: github.com/valyala/fasthttp, desc: the cores do no I/O}
            - {pkg: github.com/hashicorp, desc: the cores do no I/O}
            - {pkg: github.com/meshgw/meshgw/internal/sched/background, desc: the cores start no goroutine}
            - {pkg: github.com/meshgw/meshgw/internal/sched/loop, desc: the cores start no goroutine}
            - {pkg: github.com/meshgw/meshgw/logs, desc: the cores return results instead of logging or counting}
            - {pkg: github.com/meshgw/meshgw/tracing, desc: the cores return results instead of logging or counting}
            - {pkg: github.com/rs/zerolog, desc: the cores return results instead of logging or counting}
            - {pkg: github.com/prometheus, desc: the cores return results instead of logging or counting}
        # The engines get parameters that were resolved when the route table was compiled.
        engines:
          files: ["**/{auth,ban,crdt,failover,issuance,quota,roster,telemetry,trial}/**.go", "!$test"]
          deny:
            - {pkg: github.com/meshgw/meshgw/routetable, desc: an engine knows neither the route file nor the admin API}
            - {pkg: github.com/meshgw/meshgw/api, desc: an engine knows neither the route file nor the admin API}
        # Other programs import the API client, so it must not bring the gateway with it.
        api:
          files: ["**/api/*.go", "!$test"]
          deny:
            - {pkg: github.com/meshgw/meshgw, desc: api depends on no other package of the project}
        # Libraries can be used by any layer.
        libraries:
          files: ["**/{logs,tracing}/*.go", "**/internal/{cli,files,logfile,openapi,version,state/keyring}/*.go", "!$test"]
          deny:
            - {pkg: github.com/meshgw/meshgw/admin, desc: a library does not know its users}
            - {pkg: github.com/meshgw/meshgw/dataplane, desc: a library does not know its users}
            - {pkg: github.com/meshgw/meshgw/gossip, desc: a library does not know its users}
            - {pkg: github.com/meshgw/meshgw/node, desc: a library does not know its users}
            - {pkg: github.com/meshgw/meshgw/routetable, desc: a library does not know its users}
        # Scheduling is the lowest layer.
        sched:
          list-mode: lax
          files: ["**/internal/sched/**.go", "!$test"]
          allow: [github.com/meshgw/meshgw/internal/sched]
          deny:
            - {pkg: github.com/meshgw/meshgw, desc: internal/sched imports no other package of the project}
        # Text handling is the lowest layer too.
        text:
          list-mode: lax
          files: ["**/internal/text/**.go", "!$test"]
          allow: [github.com/meshgw/meshgw/internal/text]
          deny:
            - {pkg: github.com/meshgw/meshgw, desc: internal/text imports no other package of the project}
        # The controllers use objectname to name the objects that they write.
        objectname:
          list-mode: lax
          files: ["**/internal/objectname/*.go", "!$test"]
          allow: [github.com/meshgw/meshgw/internal/text, github.com/meshgw/meshgw/routetable$]
          deny:
            - {pkg: github.com/meshgw/meshgw, desc: objectname knows only the route table}
        # Certificates and revocation lists are parsed without knowing who uses them.
        certs:
          list-mode: lax
          files: ["**/internal/certs/**.go", "!$test"]
          allow: [github.com/meshgw/meshgw/internal/certs, github.com/meshgw/meshgw/internal/text]
          deny:
            - {pkg: github.com/meshgw/meshgw, desc: internal/certs imports only internal/text}
        # The rules of HTTP work on header fields, and not on an exchange or a route.
        httpspec:
          list-mode: lax
          files: ["**/internal/httpspec/**.go", "!$test"]
          allow: [github.com/meshgw/meshgw/internal/httpspec, github.com/meshgw/meshgw/internal/text, github.com/meshgw/meshgw/dataplane/message]
          deny:
            - {pkg: github.com/meshgw/meshgw, desc: internal/httpspec knows only messages}
        # A replicated state does not know how it travels, or which feature uses it.
        state:
          list-mode: lax
          files: ["**/internal/state/**.go", "!$test"]
          allow: [github.com/meshgw/meshgw/api, github.com/meshgw/meshgw/crdt, github.com/meshgw/meshgw/gossip/stream, github.com/meshgw/meshgw/internal/sched, github.com/meshgw/meshgw/internal/state, github.com/meshgw/meshgw/internal/text, github.com/meshgw/meshgw/routetable/canonical]
          deny:
            - {pkg: github.com/meshgw/meshgw, desc: node connects a state with gossip and the data plane}
        # Enrollment uses gossip and the settings of the node, so it is above them. Package node starts it.
        enroll:
          list-mode: lax
          files: ["**/internal/enroll/**.go", "!$test"]
          allow: [github.com/meshgw/meshgw/api, github.com/meshgw/meshgw/gossip, github.com/meshgw/meshgw/internal/admincalls, github.com/meshgw/meshgw/internal/certs, github.com/meshgw/meshgw/internal/enroll, github.com/meshgw/meshgw/internal/filter, github.com/meshgw/meshgw/internal/sched, github.com/meshgw/meshgw/internal/state, github.com/meshgw/meshgw/internal/text, github.com/meshgw/meshgw/node/config, github.com/meshgw/meshgw/node/datadir]
          deny:
            - {pkg: github.com/meshgw/meshgw, desc: enroll reaches the rest of the node through enroll.Parts}
        # The contract of features knows an exchange, but neither the server nor a feature.
        filter:
          list-mode: lax
          files: ["**/internal/filter/**.go", "!$test"]
          allow: [github.com/meshgw/meshgw/api, github.com/meshgw/meshgw/dataplane/exchange, github.com/meshgw/meshgw/dataplane/grpc, github.com/meshgw/meshgw/dataplane/message, github.com/meshgw/meshgw/dataplane/problem, github.com/meshgw/meshgw/internal/admincalls, github.com/meshgw/meshgw/internal/filter, github.com/meshgw/meshgw/internal/sched, github.com/meshgw/meshgw/internal/state, github.com/meshgw/meshgw/quota, github.com/meshgw/meshgw/routetable]
          deny:
            - {pkg: github.com/meshgw/meshgw, desc: the contract knows neither the node nor a feature}
        # The data plane, the node and the commands all use the credentials of upstreams.
        boundsecret:
          list-mode: lax
          files: ["**/internal/boundsecret/*.go", "!$test"]
          allow: [github.com/meshgw/meshgw/internal/files, github.com/meshgw/meshgw/internal/text, github.com/meshgw/meshgw/routetable]
          deny:
            - {pkg: github.com/meshgw/meshgw, desc: internal/boundsecret does not know its users}
        # A controller reaches a node only through the admin API.
        source:
          list-mode: lax
          files: ["**/internal/source/*.go", "!$test"]
          allow: [github.com/meshgw/meshgw/api, github.com/meshgw/meshgw/routetable]
          deny:
            - {pkg: github.com/meshgw/meshgw, desc: a controller reaches a node through the admin API}
        # The same applies to the Docker controller as a whole.
        docker:
          list-mode: lax
          files: ["**/cmd/meshgw-docker/**.go", "!$test"]
          allow: [github.com/meshgw/meshgw/api, github.com/meshgw/meshgw/cmd/meshgw-docker, github.com/meshgw/meshgw/internal/cli, github.com/meshgw/meshgw/internal/sched, github.com/meshgw/meshgw/internal/source, github.com/meshgw/meshgw/internal/text, github.com/meshgw/meshgw/routetable]
          deny:
            - {pkg: github.com/meshgw/meshgw, desc: a controller reaches a node through the admin API}
        # Gossip replicates keys and bytes without knowing what they mean.
        gossip:
          list-mode: lax
          files: ["**/gossip/**.go", "!$test"]
          allow: [github.com/meshgw/meshgw/gossip, github.com/meshgw/meshgw/internal/sched/background, github.com/meshgw/meshgw/internal/state/keyring, github.com/meshgw/meshgw/internal/state/meshrecord, github.com/meshgw/meshgw/internal/state/protofields, github.com/meshgw/meshgw/internal/state/sealed]
          deny:
            - {pkg: github.com/meshgw/meshgw, desc: node connects gossip with the rest}
            - {pkg: github.com/valyala/fasthttp, desc: gossip serves no HTTP}
        # The data plane reads state and does not know how the state arrived.
        dataplane:
          files: ["**/dataplane/**.go", "!$test"]
          deny:
            - {pkg: github.com/meshgw/meshgw/admin, desc: node connects the data plane with the rest}
            - {pkg: github.com/meshgw/meshgw/gossip, desc: node connects the data plane with the rest}
            - {pkg: github.com/meshgw/meshgw/node, desc: node connects the data plane with the rest}
            - {pkg: github.com/hashicorp, desc: only gossip uses Serf and memberlist}
        # The steps of a request share an exchange, and never call each other.
        steps:
          files: ["**/dataplane/{match,admit,forward,respond,observe}/*.go", "!$test"]
          deny:
            - {pkg: github.com/meshgw/meshgw/dataplane/match, desc: a step does not know the other steps}
            - {pkg: github.com/meshgw/meshgw/dataplane/admit, desc: a step does not know the other steps}
            - {pkg: github.com/meshgw/meshgw/dataplane/forward, desc: a step does not know the other steps}
            - {pkg: github.com/meshgw/meshgw/dataplane/respond, desc: a step does not know the other steps}
            - {pkg: github.com/meshgw/meshgw/dataplane/observe, desc: a step does not know the other steps}
        # The admin port has its own listener, and reaches the node through interfaces.
        admin:
          files: ["**/admin/**.go", "!$test"]
          deny:
            - {pkg: github.com/meshgw/meshgw/dataplane, desc: node connects the admin port with the rest}
            - {pkg: github.com/meshgw/meshgw/gossip, desc: node connects the admin port with the rest}
            - {pkg: github.com/meshgw/meshgw/node, desc: node connects the admin port with the rest}
            - {pkg: github.com/valyala/fasthttp, desc: the admin port uses net/http}
        # The packages below node each handle one subject. Only node itself connects them to sockets.
        node-parts:
          files: ["**/node/*/**.go", "!$test"]
          deny:
            - {pkg: github.com/meshgw/meshgw/admin, desc: only package node sees all layers}
            - {pkg: github.com/hashicorp, desc: only package node sees all layers}
            - {pkg: github.com/valyala/fasthttp, desc: only package node sees all layers}
        node-parts-gossip:
          files: ["**/node/*/**.go", "!$test", "!**/node/internal/members/*.go", "!**/node/internal/meshroutes/*.go", "!**/node/internal/startup/*.go"]
          deny:
            - {pkg: github.com/meshgw/meshgw/gossip, desc: "among the parts of a node, only members, meshroutes and startup import gossip"}
        node-parts-dataplane:
          files: ["**/node/*/**.go", "!$test", "!**/node/internal/listeners/*.go", "!**/node/internal/availability/*.go"]
          deny:
            - {pkg: github.com/meshgw/meshgw/dataplane$, desc: "among the parts of a node, only listeners and availability import the data plane"}
        # A feature knows the contract in internal/filter, and nothing that is above it or beside it.
        features:
          files: ["**/internal/features/**.go", "!$test"]
          deny:
            - {pkg: github.com/meshgw/meshgw/internal/features, desc: a feature does not know the other features; it reads its configuration from the rule}
            - {pkg: github.com/meshgw/meshgw/node, desc: a feature reaches the node through filter.Host}
            - {pkg: github.com/meshgw/meshgw/admin, desc: a feature reaches the node through filter.Host}
            - {pkg: github.com/meshgw/meshgw/gossip, desc: a feature reaches the node through filter.Host}
            - {pkg: github.com/meshgw/meshgw/dataplane$, desc: a feature reaches the data plane through filter.Host}
            - {pkg: github.com/meshgw/meshgw/dataplane/match, desc: a feature does not know the steps of a request}
            - {pkg: github.com/meshgw/meshgw/dataplane/admit, desc: a feature does not know the steps of a request}
            - {pkg: github.com/meshgw/meshgw/dataplane/forward, desc: a feature does not know the steps of a request}
            - {pkg: github.com/meshgw/meshgw/dataplane/respond, desc: a feature does not know the steps of a request}
            - {pkg: github.com/meshgw/meshgw/dataplane/observe, desc: a feature does not know the steps of a request}
        # Every program that uses routetable links the configuration of all features.
        feature-specs:
          list-mode: strict
          files: ["**/internal/features/*/spec/*.go", "!$test"]
          allow: [$gostd, github.com/meshgw/meshgw/internal/text/values, github.com/meshgw/meshgw/routetable/canonical, github.com/meshgw/meshgw/routetable/check]
        # One package hides the QUIC library from the rest of the gateway.
        quic:
          files: ["!$test", "!**/dataplane/internal/http3/*.go", "!**/internal/testing/**.go"]
          deny:
            - {pkg: github.com/quic-go, desc: only dataplane/internal/http3 uses quic-go}
        # Test support stays out of the programs.
        product:
          files: ["!$test", "!**/internal/testing/**.go", "!**/scripts/**.go"]
          deny:
            - {pkg: github.com/meshgw/meshgw/internal/testing, desc: for tests only}
            - {pkg: testing, desc: for tests only}
    forbidigo:
      analyze-types: true
      forbid:
        - {pattern: ^time\.(Now|Since|Until|Sleep|After|AfterFunc|NewTimer|NewTicker|Tick)$, msg: take now as an argument}
    revive:
      rules:
        - name: exported
        - name: package-comments
        - name: receiver-naming
        - name: error-naming
        - name: context-as-argument
    staticcheck:
      checks: [all]
  exclusions:
    rules:
      - {path: _test\.go, linters: [errcheck, unparam]}
      - {path-except: '(auth|ban|crdt|dnszone|doctor|endpointset|owned|issuance|kong|ledger|routetable|quota|failover|roster|spill|telemetry|trial)/', linters: [forbidigo]}
      - {path: _test\.go, linters: [forbidigo]}

formatters:
  enable: [gofumpt, goimports]
  settings:
    goimports:
      local-prefixes: [github.com/meshgw/meshgw]

issues:
  max-issues-per-linter: 0
  max-same-issues: 0
