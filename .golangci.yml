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
    - gochecknoglobals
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
        crdt:
          list-mode: strict
          files: ["**/crdt/*.go", "!$test"]
          allow: [$gostd, github.com/meshgw/meshgw/internal/protofields, google.golang.org/protobuf/encoding/protowire, github.com/cespare/xxhash/v2]
        engines:
          list-mode: strict
          files: ["**/quota/*.go", "**/failover/*.go", "**/roster/*.go", "!$test"]
          allow: [$gostd, github.com/meshgw/meshgw/internal/protofields, github.com/meshgw/meshgw/crdt, github.com/meshgw/meshgw/quota/wheel, github.com/meshgw/meshgw/quota/wire, google.golang.org/protobuf/encoding/protowire, github.com/cespare/xxhash/v2]
        quota-parts:
          list-mode: strict
          files: ["**/quota/*/*.go", "!$test"]
          allow: [$gostd]
        issuance:
          list-mode: strict
          files: ["**/issuance/*.go", "!$test"]
          allow: [$gostd, github.com/meshgw/meshgw/crdt, github.com/cespare/xxhash/v2, golang.org/x/net/publicsuffix]
        ban:
          list-mode: strict
          files: ["**/ban/*.go", "!$test"]
          allow: [$gostd, github.com/meshgw/meshgw/crdt, github.com/meshgw/meshgw/internal/protofields, google.golang.org/protobuf/encoding/protowire, github.com/gaissmai/bart]
        trial:
          list-mode: strict
          files: ["**/trial/*.go", "!$test"]
          allow: [$gostd, github.com/meshgw/meshgw/crdt, github.com/cespare/xxhash/v2]
        routetable:
          list-mode: strict
          files: ["**/routetable/*.go", "!$test"]
          allow: [$gostd, github.com/meshgw/meshgw/crdt, github.com/meshgw/meshgw/internal/printable, github.com/meshgw/meshgw/internal/textfile, github.com/meshgw/meshgw/routetable/canonical, github.com/meshgw/meshgw/routetable/check, github.com/meshgw/meshgw/routetable/match, github.com/gaissmai/bart]
        replica:
          list-mode: strict
          files: ["**/routetable/replica/*.go", "!$test"]
          allow: [$gostd, github.com/meshgw/meshgw/crdt, github.com/meshgw/meshgw/internal/protofields, github.com/meshgw/meshgw/routetable, google.golang.org/protobuf/encoding/protowire]
        canonical:
          list-mode: strict
          files: ["**/routetable/canonical/*.go", "!$test"]
          allow: [$gostd]
        match:
          list-mode: strict
          files: ["**/routetable/match/*.go", "!$test"]
          allow: [$gostd, github.com/meshgw/meshgw/routetable/canonical]
        check:
          list-mode: strict
          files: ["**/routetable/check/*.go", "!$test"]
          allow: [$gostd, github.com/meshgw/meshgw/routetable/canonical]
        routefile:
          list-mode: strict
          files: ["**/routetable/routefile/*.go", "!$test"]
          allow: [$gostd, github.com/meshgw/meshgw/internal/printable, github.com/meshgw/meshgw/internal/textfile, github.com/meshgw/meshgw/routetable, go.yaml.in/yaml/v4]
        auth:
          list-mode: strict
          files: ["**/auth/*.go", "!$test"]
          allow: [$gostd, github.com/meshgw/meshgw/internal/textfile, github.com/go-jose/go-jose/v4, golang.org/x/crypto/bcrypt, golang.org/x/crypto/argon2]
        kong:
          list-mode: strict
          files: ["**/kong/*.go", "!$test"]
          allow: [$gostd, github.com/meshgw/meshgw/internal/objectname, github.com/meshgw/meshgw/internal/textfile, github.com/meshgw/meshgw/routetable, go.yaml.in/yaml/v4]
        telemetry:
          list-mode: strict
          files: ["**/telemetry/*.go", "!$test"]
          allow: [$gostd]
        doctor:
          list-mode: strict
          files: ["**/doctor/*.go", "!$test"]
          allow: [$gostd, github.com/meshgw/meshgw/api]
        pure:
          files: ["**/auth/*.go", "**/ban/*.go", "**/crdt/*.go", "**/doctor/*.go", "**/quota/*.go", "**/quota/*/*.go", "**/failover/*.go", "**/issuance/*.go", "**/kong/*.go", "**/roster/*.go", "**/routetable/*.go", "**/routetable/*/*.go", "**/telemetry/*.go", "**/trial/*.go", "**/internal/textfile/*.go", "**/internal/pemfile/*.go", "**/internal/endpointset/*.go", "**/internal/owned/*.go", "!$test"]
          deny:
            - {pkg: net/http, desc: the cores serve nobody}
            - {pkg: os, desc: the cores do no I/O}
        config:
          list-mode: strict
          files: ["**/node/config/*.go", "!$test"]
          allow: [$gostd, github.com/meshgw/meshgw/internal/keyring, github.com/meshgw/meshgw/internal/textfile, github.com/meshgw/meshgw/tracing, github.com/rs/zerolog, go.yaml.in/yaml/v4]
        abilities:
          list-mode: strict
          files: ["**/node/abilities/*.go", "!$test"]
          allow: [$gostd, github.com/meshgw/meshgw/api, github.com/meshgw/meshgw/dataplane/discovery, github.com/meshgw/meshgw/dataplane/endpoint, github.com/meshgw/meshgw/internal/files, github.com/meshgw/meshgw/node/credentials, github.com/meshgw/meshgw/routetable]
        bans:
          list-mode: strict
          files: ["**/node/bans/*.go", "!$test"]
          allow: [$gostd, github.com/meshgw/meshgw/api, github.com/meshgw/meshgw/ban, github.com/meshgw/meshgw/internal/loop, github.com/meshgw/meshgw/node/datadir, github.com/rs/zerolog]
        endpointset:
          list-mode: strict
          files: ["**/internal/endpointset/*.go", "!$test"]
          allow: [$gostd, github.com/meshgw/meshgw/crdt, github.com/meshgw/meshgw/internal/owned, github.com/meshgw/meshgw/internal/protofields, github.com/meshgw/meshgw/routetable/canonical, google.golang.org/protobuf/encoding/protowire]
        owned:
          list-mode: strict
          files: ["**/internal/owned/*.go", "!$test"]
          allow: [$gostd, github.com/meshgw/meshgw/crdt, github.com/meshgw/meshgw/internal/protofields, google.golang.org/protobuf/encoding/protowire]
        node-internal:
          list-mode: strict
          files: ["**/node/internal/*/*.go", "!$test"]
          allow: [$gostd, github.com/meshgw/meshgw/api, github.com/meshgw/meshgw/internal/endpointset, github.com/meshgw/meshgw/internal/files, github.com/meshgw/meshgw/internal/loop, github.com/meshgw/meshgw/internal/owned, github.com/meshgw/meshgw/node/datadir, github.com/meshgw/meshgw/node/internal/saved, github.com/meshgw/meshgw/routetable, github.com/rs/zerolog]
        calls:
          list-mode: strict
          files: ["**/node/calls/*.go", "!$test"]
          allow: [$gostd, github.com/meshgw/meshgw/api]
        certificates:
          list-mode: strict
          files: ["**/node/certificates/*.go", "!$test"]
          allow: [$gostd, github.com/meshgw/meshgw/api, github.com/meshgw/meshgw/internal/loop, github.com/meshgw/meshgw/internal/pemfile, github.com/meshgw/meshgw/internal/printable, github.com/meshgw/meshgw/internal/textfile, github.com/meshgw/meshgw/issuance, github.com/meshgw/meshgw/node/config, github.com/meshgw/meshgw/node/datadir, github.com/meshgw/meshgw/routetable, github.com/mholt/acmez/v3, github.com/miekg/dns, github.com/rs/zerolog]
        datadir:
          list-mode: strict
          files: ["**/node/datadir/*.go", "!$test"]
          allow: [$gostd, github.com/meshgw/meshgw/internal/disk, github.com/google/uuid, github.com/rs/zerolog, github.com/meshgw/meshgw/internal/background]
        protofields:
          list-mode: strict
          files: ["**/internal/protofields/*.go", "!$test"]
          allow: [$gostd, google.golang.org/protobuf/encoding/protowire]
        machine:
          list-mode: strict
          files: ["**/node/machine/*.go", "!$test"]
          allow: [$gostd]
        credentials:
          list-mode: strict
          files: ["**/node/credentials/*.go", "!$test"]
          allow: [$gostd, github.com/meshgw/meshgw/auth, github.com/meshgw/meshgw/internal/files, github.com/meshgw/meshgw/internal/loop, github.com/meshgw/meshgw/internal/pemfile, github.com/meshgw/meshgw/node/config, github.com/meshgw/meshgw/node/datadir, github.com/meshgw/meshgw/routetable, github.com/rs/zerolog]
        table:
          files: ["**/node/table/*.go", "!$test"]
          deny:
            - {pkg: github.com/meshgw/meshgw/gossip, desc: the node connects the table with the mesh}
            - {pkg: github.com/valyala/fasthttp, desc: the table serves nobody}
        trials:
          list-mode: strict
          files: ["**/node/trials/*.go", "!$test"]
          allow: [$gostd, github.com/meshgw/meshgw/api, github.com/meshgw/meshgw/internal/loop, github.com/meshgw/meshgw/node/table, github.com/meshgw/meshgw/routetable, github.com/meshgw/meshgw/trial, github.com/cespare/xxhash/v2, github.com/rs/zerolog]
        traffic:
          list-mode: strict
          files: ["**/node/traffic/*.go", "!$test"]
          allow: [$gostd, github.com/meshgw/meshgw/api, github.com/meshgw/meshgw/internal/loop, github.com/meshgw/meshgw/node/calls, github.com/meshgw/meshgw/node/history, github.com/meshgw/meshgw/telemetry]
        drift:
          list-mode: strict
          files: ["**/node/drift/*.go", "!$test"]
          allow: [$gostd, github.com/meshgw/meshgw/api, github.com/meshgw/meshgw/internal/loop, github.com/prometheus/client_golang/prometheus]
        health:
          list-mode: strict
          files: ["**/node/health/*.go", "!$test"]
          allow: [$gostd, github.com/meshgw/meshgw/crdt, github.com/meshgw/meshgw/failover]
        limits:
          list-mode: strict
          files: ["**/node/limits/*.go", "!$test"]
          allow: [$gostd, github.com/meshgw/meshgw/api, github.com/meshgw/meshgw/crdt, github.com/meshgw/meshgw/internal/loop, github.com/meshgw/meshgw/node/datadir, github.com/meshgw/meshgw/quota, github.com/cespare/xxhash/v2, github.com/rs/zerolog]
        links:
          list-mode: strict
          files: ["**/node/links/*.go", "!$test"]
          allow: [$gostd, github.com/meshgw/meshgw/doctor, github.com/meshgw/meshgw/routetable, github.com/rs/zerolog]
        logs:
          files: ["**/logs/*.go", "!$test"]
          deny:
            - {pkg: github.com/meshgw/meshgw, desc: a log does not know what it tells of}
        loop:
          list-mode: strict
          files: ["**/internal/loop/*.go", "!$test"]
          allow: [$gostd, github.com/meshgw/meshgw/internal/background]
        files:
          list-mode: strict
          files: ["**/internal/files/*.go", "!$test"]
          allow: [$gostd, github.com/meshgw/meshgw/internal/textfile]
        printable:
          list-mode: strict
          files: ["**/internal/printable/*.go", "!$test"]
          allow: [$gostd, github.com/meshgw/meshgw/internal/textfile]
        keyring:
          list-mode: strict
          files: ["**/internal/keyring/*.go", "!$test"]
          allow: [$gostd, github.com/meshgw/meshgw/internal/textfile]
        pemfile:
          list-mode: strict
          files: ["**/internal/pemfile/*.go", "!$test"]
          allow: [$gostd, github.com/meshgw/meshgw/internal/textfile]
        textfile:
          list-mode: strict
          files: ["**/internal/textfile/*.go", "!$test"]
          allow: [$gostd, go.yaml.in/yaml/v4]
        tracing:
          files: ["**/tracing/*.go", "!$test"]
          deny:
            - {pkg: github.com/meshgw/meshgw/dataplane, desc: tracing gets records and does not care how they came about}
            - {pkg: github.com/meshgw/meshgw/node, desc: only node sees all}
        gossip:
          list-mode: lax
          files: ["**/gossip/*.go", "!$test"]
          allow: [github.com/meshgw/meshgw/gossip, github.com/meshgw/meshgw/internal/keyring, github.com/meshgw/meshgw/internal/background]
          deny:
            - {pkg: github.com/meshgw/meshgw, desc: gossip moves keys and bytes}
            - {pkg: github.com/valyala/fasthttp, desc: gossip serves no HTTP}
        gossip-hostaddr:
          list-mode: strict
          files: ["**/gossip/hostaddr/*.go", "!$test"]
          allow: [$gostd]
        gossip-seeds:
          list-mode: strict
          files: ["**/gossip/seeds/*.go", "!$test"]
          allow: [$gostd]
        gossip-stream:
          list-mode: strict
          files: ["**/gossip/stream/*.go", "!$test"]
          allow: [$gostd, github.com/meshgw/meshgw/internal/protofields, github.com/hashicorp/memberlist, google.golang.org/protobuf/encoding/protowire]
        gossip-transport:
          list-mode: strict
          files: ["**/gossip/transport/*.go", "!$test"]
          allow: [$gostd, github.com/meshgw/meshgw/gossip/stream, github.com/hashicorp/memberlist]
        gossip-wire:
          list-mode: strict
          files: ["**/gossip/wire/*.go", "!$test"]
          allow: [$gostd, github.com/meshgw/meshgw/internal/protofields, google.golang.org/protobuf/encoding/protowire]
        dataplane:
          files: ["**/dataplane/*.go", "**/dataplane/*/*.go", "!$test"]
          deny:
            - {pkg: github.com/meshgw/meshgw/gossip, desc: the data plane reads state and does not care how it came}
            - {pkg: github.com/hashicorp, desc: only gossip speaks memberlist}
        problem:
          list-mode: strict
          files: ["**/dataplane/problem/*.go", "!$test"]
          allow: [$gostd, github.com/meshgw/meshgw/dataplane/grpc, github.com/meshgw/meshgw/dataplane/message]
        metrics:
          list-mode: strict
          files: ["**/dataplane/metrics/*.go", "!$test"]
          allow: [$gostd, github.com/meshgw/meshgw/failover, github.com/prometheus/client_golang/prometheus, github.com/meshgw/meshgw/internal/background]
        live:
          list-mode: strict
          files: ["**/dataplane/live/*.go", "!$test"]
          allow: [$gostd, github.com/meshgw/meshgw/auth, github.com/meshgw/meshgw/dataplane/dial, github.com/meshgw/meshgw/dataplane/discovery, github.com/meshgw/meshgw/dataplane/endpoint, github.com/meshgw/meshgw/dataplane/internal/ratelimit, github.com/meshgw/meshgw/dataplane/internal/tlsconn, github.com/meshgw/meshgw/dataplane/message, github.com/meshgw/meshgw/dataplane/metrics, github.com/meshgw/meshgw/dataplane/upstream, github.com/meshgw/meshgw/failover, github.com/meshgw/meshgw/internal/endpointset, github.com/meshgw/meshgw/quota, github.com/meshgw/meshgw/routetable, github.com/meshgw/meshgw/telemetry, github.com/meshgw/meshgw/trial, github.com/miekg/dns, github.com/rs/zerolog]
        exchange:
          list-mode: strict
          files: ["**/dataplane/exchange/*.go", "!$test"]
          allow: [$gostd, github.com/meshgw/meshgw/auth, github.com/meshgw/meshgw/dataplane/compress, github.com/meshgw/meshgw/dataplane/endpoint, github.com/meshgw/meshgw/dataplane/grpc, github.com/meshgw/meshgw/dataplane/http2, github.com/meshgw/meshgw/dataplane/ids, github.com/meshgw/meshgw/dataplane/link, github.com/meshgw/meshgw/dataplane/live, github.com/meshgw/meshgw/dataplane/message, github.com/meshgw/meshgw/dataplane/metrics, github.com/meshgw/meshgw/dataplane/problem, github.com/meshgw/meshgw/dataplane/upstream, github.com/meshgw/meshgw/failover, github.com/meshgw/meshgw/quota, github.com/meshgw/meshgw/routetable, github.com/meshgw/meshgw/telemetry]
        headers:
          list-mode: strict
          files: ["**/dataplane/headers/*.go", "!$test"]
          allow: [$gostd, github.com/meshgw/meshgw/dataplane/cors, github.com/meshgw/meshgw/dataplane/endpoint, github.com/meshgw/meshgw/dataplane/exchange, github.com/meshgw/meshgw/dataplane/http2, github.com/meshgw/meshgw/dataplane/link, github.com/meshgw/meshgw/dataplane/live, github.com/meshgw/meshgw/dataplane/message, github.com/meshgw/meshgw/dataplane/pause, github.com/meshgw/meshgw/quota, github.com/meshgw/meshgw/routetable]
        steps:
          files: ["**/dataplane/match/*.go", "**/dataplane/admit/*.go", "**/dataplane/forward/*.go", "**/dataplane/respond/*.go", "**/dataplane/observe/*.go", "!$test"]
          deny:
            - {pkg: github.com/meshgw/meshgw/dataplane/match, desc: a step of a request does not know the others}
            - {pkg: github.com/meshgw/meshgw/dataplane/admit, desc: a step of a request does not know the others}
            - {pkg: github.com/meshgw/meshgw/dataplane/forward, desc: a step of a request does not know the others}
            - {pkg: github.com/meshgw/meshgw/dataplane/respond, desc: a step of a request does not know the others}
            - {pkg: github.com/meshgw/meshgw/dataplane/observe, desc: a step of a request does not know the others}
        compress:
          list-mode: strict
          files: ["**/dataplane/compress/*.go", "!$test"]
          allow: [$gostd, github.com/meshgw/meshgw/dataplane/message, github.com/meshgw/meshgw/routetable, github.com/klauspost/compress]
        discovery:
          list-mode: strict
          files: ["**/dataplane/discovery/*.go", "!$test"]
          allow: [$gostd, github.com/meshgw/meshgw/routetable, github.com/meshgw/meshgw/routetable/canonical, github.com/miekg/dns, github.com/rs/zerolog]
        grpc:
          list-mode: strict
          files: ["**/dataplane/grpc/*.go", "!$test"]
          allow: [$gostd, google.golang.org/protobuf/encoding/protowire]
        ids:
          list-mode: strict
          files: ["**/dataplane/ids/*.go", "!$test"]
          allow: [$gostd, github.com/meshgw/meshgw/routetable/canonical]
        link:
          list-mode: strict
          files: ["**/dataplane/link/*.go", "!$test"]
          allow: [$gostd, github.com/meshgw/meshgw/dataplane/ids, github.com/meshgw/meshgw/dataplane/message, github.com/meshgw/meshgw/failover]
        cors:
          list-mode: strict
          files: ["**/dataplane/cors/*.go", "!$test"]
          allow: [$gostd, github.com/meshgw/meshgw/dataplane/message, github.com/meshgw/meshgw/routetable]
        tunnel:
          list-mode: strict
          files: ["**/dataplane/tunnel/*.go", "!$test"]
          allow: [$gostd]
        message:
          list-mode: strict
          files: ["**/dataplane/message/*.go", "!$test"]
          allow: [$gostd, github.com/meshgw/meshgw/routetable/canonical]
        upstream:
          list-mode: strict
          files: ["**/dataplane/upstream/*.go", "!$test"]
          allow: [$gostd, github.com/meshgw/meshgw/dataplane/http2, github.com/meshgw/meshgw/dataplane/internal/tlsconn, github.com/meshgw/meshgw/dataplane/message, github.com/meshgw/meshgw/dataplane/socket, github.com/meshgw/meshgw/failover]
        endpoint:
          list-mode: strict
          files: ["**/dataplane/endpoint/*.go", "!$test"]
          allow: [$gostd, github.com/meshgw/meshgw/dataplane/dial, github.com/meshgw/meshgw/dataplane/discovery, github.com/meshgw/meshgw/dataplane/grpc, github.com/meshgw/meshgw/dataplane/message, github.com/meshgw/meshgw/dataplane/pause, github.com/meshgw/meshgw/dataplane/upstream, github.com/meshgw/meshgw/failover, github.com/meshgw/meshgw/internal/files, github.com/meshgw/meshgw/internal/pemfile, github.com/meshgw/meshgw/routetable, github.com/rs/zerolog]
        dial:
          list-mode: strict
          files: ["**/dataplane/dial/*.go", "!$test"]
          allow: [$gostd, github.com/meshgw/meshgw/dataplane/discovery, github.com/meshgw/meshgw/dataplane/internal/tlsconn, github.com/meshgw/meshgw/dataplane/pause, github.com/meshgw/meshgw/dataplane/socket, github.com/meshgw/meshgw/dataplane/upstream]
        tlsconn:
          list-mode: strict
          files: ["**/dataplane/internal/tlsconn/*.go", "!$test"]
          allow: [$gostd, github.com/meshgw/meshgw/dataplane/socket]
        pause:
          list-mode: strict
          files: ["**/dataplane/pause/*.go", "!$test"]
          allow: [$gostd]
        http2:
          list-mode: strict
          files: ["**/dataplane/http2/*.go", "!$test"]
          allow: [$gostd, github.com/meshgw/meshgw/dataplane/message, github.com/meshgw/meshgw/dataplane/socket, golang.org/x/net/http2/hpack]
        edgetls:
          list-mode: strict
          files: ["**/dataplane/edgetls/*.go", "!$test"]
          allow: [$gostd, github.com/meshgw/meshgw/internal/pemfile]
        proxyproto:
          list-mode: strict
          files: ["**/dataplane/proxyproto/*.go", "!$test"]
          allow: [$gostd]
        socket:
          list-mode: strict
          files: ["**/dataplane/socket/*.go", "!$test"]
          allow: [$gostd, golang.org/x/sys/unix]
        admin:
          files: ["**/admin/*.go", "!$test"]
          deny:
            - {pkg: github.com/meshgw/meshgw/dataplane, desc: admin has its own listener}
            - {pkg: github.com/valyala/fasthttp, desc: admin is net/http}
        product:
          files: ["!$test", "!**/internal/meshtest/*.go", "!**/internal/collector/*.go", "!**/internal/grpctest/*.go", "!**/internal/tabletest/*.go"]
          deny:
            - {pkg: github.com/meshgw/meshgw/internal/fixedseed, desc: for tests only}
            - {pkg: github.com/meshgw/meshgw/internal/meshtest, desc: for tests only}
            - {pkg: github.com/meshgw/meshgw/internal/collector, desc: for tests only}
            - {pkg: github.com/meshgw/meshgw/internal/grpctest, desc: for tests only}
            - {pkg: github.com/meshgw/meshgw/internal/tabletest, desc: for tests only}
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
      - {path: _test\.go, linters: [gochecknoglobals, errcheck, unparam]}
      - {path-except: '(auth|ban|crdt|doctor|endpointset|owned|issuance|kong|routetable|quota|failover|roster|telemetry|trial)/', linters: [forbidigo]}
      - {path: _test\.go, linters: [forbidigo]}

formatters:
  enable: [gofumpt, goimports]
  settings:
    goimports:
      local-prefixes: [github.com/meshgw/meshgw]

issues:
  max-issues-per-linter: 0
  max-same-issues: 0
