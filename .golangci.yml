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
        # Imports between top folders point down this list: test, cmd, node, dataplane, then gossip, routetable, quota
        # and failover side by side, then internal, and last api. The rules up to "api" hold that order.
        product:
          files: ["!${config-path}/test/**", "!${config-path}/scripts/**", "!$test"]
          deny:
            - {pkg: github.com/meshgw/meshgw/test/, desc: for tests only}
            - {pkg: testing, desc: for tests only}
        node:
          files: ["${config-path}/node/**", "!$test"]
          deny:
            - {pkg: github.com/meshgw/meshgw/cmd, desc: the programs are above the node}
        dataplane:
          files: ["${config-path}/dataplane/**", "!$test"]
          deny:
            - {pkg: github.com/meshgw/meshgw/cmd, desc: node connects the data plane with the rest}
            - {pkg: github.com/meshgw/meshgw/node, desc: node connects the data plane with the rest}
            - {pkg: github.com/meshgw/meshgw/gossip, desc: node connects the data plane with the rest}
            - {pkg: github.com/hashicorp/memberlist, desc: only gossip uses Serf and memberlist}
            - {pkg: github.com/hashicorp/serf, desc: only gossip uses Serf and memberlist}
        gossip:
          list-mode: lax
          files: ["${config-path}/gossip/**", "!$test"]
          allow:
            - github.com/meshgw/meshgw/gossip
            - github.com/meshgw/meshgw/internal/loop
            - github.com/meshgw/meshgw/internal/state
            - github.com/meshgw/meshgw/internal/text
          deny:
            - {pkg: github.com/meshgw/meshgw, desc: node connects gossip with the rest}
            - {pkg: github.com/valyala/fasthttp, desc: gossip serves no HTTP}
        routetable:
          list-mode: lax
          files: ["${config-path}/routetable/**", "!$test"]
          allow: [github.com/meshgw/meshgw/routetable, github.com/meshgw/meshgw/internal]
          deny:
            - {pkg: github.com/meshgw/meshgw, desc: routetable imports no top folder but internal}
        quota:
          list-mode: lax
          files: ["${config-path}/quota/**", "!$test"]
          allow: [github.com/meshgw/meshgw/quota, github.com/meshgw/meshgw/internal]
          deny:
            - {pkg: github.com/meshgw/meshgw, desc: quota imports no top folder but internal}
        failover:
          list-mode: lax
          files: ["${config-path}/failover/**", "!$test"]
          allow: [github.com/meshgw/meshgw/failover, github.com/meshgw/meshgw/internal]
          deny:
            - {pkg: github.com/meshgw/meshgw, desc: failover imports no top folder but internal}
        internal:
          list-mode: lax
          files: ["${config-path}/internal/**", "!$test"]
          allow: [github.com/meshgw/meshgw/api, github.com/meshgw/meshgw/internal]
          deny:
            - {pkg: github.com/meshgw/meshgw, desc: a library does not know its users}
        api:
          files: ["${config-path}/api/**", "!$test"]
          deny:
            - {pkg: github.com/meshgw/meshgw, desc: api must not bring the gateway into other programs}

        # The pure packages make decisions. They own no socket, file, goroutine or log.
        pure:
          files:
            - "${config-path}/{failover,quota,routetable}/**"
            - "${config-path}/internal/{auth,pemfile,telemetry,telemetry/trend}/*.go"
            - "${config-path}/internal/state/{crdt,owned,protofields}/*.go"
            - "${config-path}/internal/text/{printable,textfile}/*.go"
            - "${config-path}/node/{doctor,certificates/issuance,members/roster,nameserver/dnszone}/*.go"
            - "${config-path}/cmd/meshgw/internal/{kong,yamlsize}/*.go"
            - "!${config-path}/routetable/boundsecret/*.go"
            - "!$test"
          deny:
            - {pkg: github.com/meshgw/meshgw/dataplane, desc: a pure package does no I/O}
            - {pkg: github.com/meshgw/meshgw/gossip, desc: a pure package does no I/O}
            - {pkg: github.com/meshgw/meshgw/node, desc: a pure package does no I/O}
            - {pkg: os, desc: a pure package does no I/O}
            - {pkg: net/http, desc: a pure package does no I/O}
            - {pkg: github.com/meshgw/meshgw/internal/files, desc: a pure package does no I/O}
            - {pkg: github.com/valyala/fasthttp, desc: a pure package does no I/O}
            - {pkg: github.com/hashicorp, desc: a pure package does no I/O}
            - {pkg: github.com/meshgw/meshgw/internal/loop, desc: a pure package starts no goroutine}
            - {pkg: github.com/meshgw/meshgw/internal/sched$, desc: a pure package starts no goroutine}
            - {pkg: github.com/meshgw/meshgw/internal/sched/pause, desc: a pure package starts no goroutine}
            - {pkg: github.com/meshgw/meshgw/internal/telemetry/logs, desc: a pure package returns results instead of logging or counting}
            - {pkg: github.com/meshgw/meshgw/internal/telemetry/tracing, desc: a pure package returns results instead of logging or counting}
            - {pkg: github.com/rs/zerolog, desc: a pure package returns results instead of logging or counting}
            - {pkg: github.com/prometheus, desc: a pure package returns results instead of logging or counting}
        # The engines get parameters that were resolved when the route table was compiled.
        engines:
          files:
            - "${config-path}/internal/{auth,state/crdt,telemetry}/*.go"
            - "${config-path}/node/{certificates/issuance,members/roster}/*.go"
            - "${config-path}/routetable/trial/*.go"
            - "!$test"
          deny:
            - {pkg: github.com/meshgw/meshgw/routetable, desc: an engine knows neither the route file nor the admin API}
            - {pkg: github.com/meshgw/meshgw/api, desc: an engine knows neither the route file nor the admin API}
        # Scheduling and text handling are the lowest layer.
        sched:
          list-mode: lax
          files: ["${config-path}/internal/{loop,sched}/**", "!$test"]
          allow: [github.com/meshgw/meshgw/internal/sched]
          deny:
            - {pkg: github.com/meshgw/meshgw, desc: scheduling imports no other package of the project}
        text:
          list-mode: lax
          files: ["${config-path}/internal/text/**", "!$test"]
          allow: [github.com/meshgw/meshgw/internal/text]
          deny:
            - {pkg: github.com/meshgw/meshgw, desc: internal/text imports no other package of the project}
        # Certificates and revocation lists are parsed without knowing who uses them.
        pemfile:
          list-mode: lax
          files: ["${config-path}/internal/pemfile/*.go", "!$test"]
          allow: [github.com/meshgw/meshgw/internal/text]
          deny:
            - {pkg: github.com/meshgw/meshgw, desc: internal/pemfile imports only internal/text}
        # A replicated state does not know which part of a node uses it.
        state:
          list-mode: lax
          files: ["${config-path}/internal/state/**", "!$test"]
          allow:
            - github.com/meshgw/meshgw/api
            - github.com/meshgw/meshgw/internal/loop
            - github.com/meshgw/meshgw/internal/state
            - github.com/meshgw/meshgw/internal/text
          deny:
            - {pkg: github.com/meshgw/meshgw, desc: node connects a state with the rest}
        # Every program that uses routetable links the configuration of all features.
        feature-specs:
          list-mode: strict
          files: ["${config-path}/routetable/*spec/*.go", "!$test"]
          allow:
            - $gostd
            - github.com/meshgw/meshgw/internal/text/values
            - github.com/meshgw/meshgw/routetable/canonical
            - github.com/meshgw/meshgw/routetable/check
        # The rules of HTTP work on header fields, and not on an exchange or a route.
        http-rules:
          list-mode: lax
          files: ["${config-path}/dataplane/{protocol/fieldvalue,protocol/llmusage,feature/cache/httpcache}/*.go", "!$test"]
          allow:
            - github.com/meshgw/meshgw/dataplane/protocol/fieldvalue
            - github.com/meshgw/meshgw/dataplane/protocol/message
            - github.com/meshgw/meshgw/internal/text
          deny:
            - {pkg: github.com/meshgw/meshgw, desc: the rules of HTTP know only messages}
        # One package hides the QUIC library from the rest of the gateway.
        quic:
          files: ["!${config-path}/dataplane/protocol/http3/*.go", "!${config-path}/test/**", "!$test"]
          deny:
            - {pkg: github.com/quic-go, desc: only dataplane/protocol/http3 uses quic-go}
        # The steps of a request share an exchange, and never call each other.
        steps:
          files: ["${config-path}/dataplane/step/**", "!$test"]
          deny:
            - {pkg: github.com/meshgw/meshgw/dataplane/step, desc: a step does not know the other steps}
        # The contract of features knows an exchange, but neither the server nor a feature.
        feature-contract:
          list-mode: lax
          files: ["${config-path}/dataplane/feature/*.go", "!$test"]
          allow: [github.com/meshgw/meshgw/dataplane/exchange, github.com/meshgw/meshgw/dataplane/protocol]
          deny:
            - {pkg: github.com/meshgw/meshgw/dataplane, desc: the contract knows neither the server nor a feature}
        # A feature knows the contract, and nothing that is above it or beside it.
        features:
          list-mode: lax
          files: ["${config-path}/dataplane/feature/*/**", "!$test"]
          allow: [github.com/meshgw/meshgw/dataplane/feature/cache/httpcache]
          deny:
            - {pkg: github.com/meshgw/meshgw/dataplane$, desc: a feature reaches the data plane through feature.Host}
            - {pkg: github.com/meshgw/meshgw/dataplane/feature/, desc: a feature does not know the other features}
            - {pkg: github.com/meshgw/meshgw/dataplane/step, desc: a feature does not know the steps of a request}
        # Only node passes features to the data plane.
        feature-list:
          files: ["${config-path}/dataplane/**", "!${config-path}/dataplane/feature/**", "!$test"]
          deny:
            - {pkg: github.com/meshgw/meshgw/dataplane/feature/, desc: node has the list of features}
        # The admin port has its own listener, and reaches the node through interfaces.
        admin:
          list-mode: lax
          files: ["${config-path}/node/admin/**", "!$test"]
          allow: [github.com/meshgw/meshgw/node/admin]
          deny:
            - {pkg: github.com/meshgw/meshgw/dataplane, desc: node connects the admin port with the rest}
            - {pkg: github.com/meshgw/meshgw/gossip, desc: node connects the admin port with the rest}
            - {pkg: github.com/meshgw/meshgw/node, desc: node connects the admin port with the rest}
        # The packages below node each handle one subject. Only node itself connects them to sockets.
        node-parts:
          files: ["${config-path}/node/*/**", "!${config-path}/node/admin/**", "!$test"]
          deny:
            - {pkg: github.com/meshgw/meshgw/node/admin, desc: only package node sees all layers}
            - {pkg: github.com/meshgw/meshgw/node/status, desc: "status reads all other parts, so none of them imports it"}
        node-parts-libraries:
          files: ["${config-path}/node/*/**", "!$test"]
          deny:
            - {pkg: github.com/hashicorp, desc: only gossip and the data plane use these libraries}
            - {pkg: github.com/valyala/fasthttp, desc: only gossip and the data plane use these libraries}
        node-parts-gossip:
          list-mode: lax
          files: ["${config-path}/node/*/**", "!${config-path}/node/{enroll,members,members/calls,routes/meshroutes,startup,status}/*.go", "!$test"]
          allow: [github.com/meshgw/meshgw/gossip/keyring]
          deny:
            - {pkg: github.com/meshgw/meshgw/gossip, desc: "among the parts of a node, only enroll, members, meshroutes, startup and status use the mesh"}
        node-parts-dataplane:
          files: ["${config-path}/node/*/**", "!${config-path}/node/{availability,health/meshhealth,listeners,status}/*.go", "!$test"]
          deny:
            - {pkg: github.com/meshgw/meshgw/dataplane$, desc: "among the parts of a node, only availability, meshhealth, listeners and status use the server"}
        # Enrollment also runs in the commands init and join, where there is no node.
        enroll:
          list-mode: lax
          files: ["${config-path}/node/enroll/**", "!$test"]
          allow: [github.com/meshgw/meshgw/node/doctor$, github.com/meshgw/meshgw/node/enroll, github.com/meshgw/meshgw/node/migrate, github.com/meshgw/meshgw/node/settings]
          deny:
            - {pkg: github.com/meshgw/meshgw/node, desc: enroll reaches the rest of the node through enroll.Parts}
            - {pkg: github.com/meshgw/meshgw/dataplane, desc: enroll reaches the rest of the node through enroll.Parts}
            - {pkg: github.com/meshgw/meshgw/routetable, desc: enroll reaches the rest of the node through enroll.Parts}
            - {pkg: github.com/meshgw/meshgw/quota, desc: enroll reaches the rest of the node through enroll.Parts}
            - {pkg: github.com/meshgw/meshgw/failover, desc: enroll reaches the rest of the node through enroll.Parts}
        # A controller reaches a node only through the admin API.
        controllers:
          list-mode: lax
          files: ["${config-path}/cmd/internal/**", "${config-path}/cmd/meshgw-docker/**", "!$test"]
          allow:
            - github.com/meshgw/meshgw/api
            - github.com/meshgw/meshgw/cmd/internal
            - github.com/meshgw/meshgw/cmd/meshgw-docker
            - github.com/meshgw/meshgw/internal/loop
            - github.com/meshgw/meshgw/internal/text
            - github.com/meshgw/meshgw/internal/version
            - github.com/meshgw/meshgw/routetable
          deny:
            - {pkg: github.com/meshgw/meshgw, desc: a controller reaches a node through the admin API}
    forbidigo:
      analyze-types: true
      forbid:
        - {pattern: ^time\.(Now|Since|Until|Sleep|After|AfterFunc|NewTimer|NewTicker|Tick)$, msg: take now as an argument}
    modernize:
      disable:
        - embedlit # a literal may name the embedded type, which shows where its fields come from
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
      - {path-except: '^((failover|quota|routetable)/|(internal/(auth|state/(crdt|owned)|telemetry(/trend)?)|node/(doctor|certificates/issuance|members/roster|nameserver/dnszone)|cmd/meshgw/internal/kong)/[^/]+$)', linters: [forbidigo]}
      - {path: _test\.go, linters: [forbidigo]}

formatters:
  enable: [gofumpt, goimports]
  settings:
    goimports:
      local-prefixes: [github.com/meshgw/meshgw]

issues:
  max-issues-per-linter: 0
  max-same-issues: 0
