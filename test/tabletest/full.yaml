defaults:
  upstream:
    timeouts: {connect: 250ms}
    retries: {attempts: 3}
  route:
    max_body: 1MiB
    response_headers: {remove: [server]}

upstreams:
  - name: orders
    endpoints:
      - {url: http://10.0.1.10:8080, region: us, weight: 100}
      - {url: "https://[2001:db8::1]/base/", region: eu}
    balance: {policy: consistent_hash, hash: {header: X-User}}
    failover: {regions: [us, apac], via: direct}
    health_check: {path: "/healthz?deep=1", interval: 2s, timeout: 1s}
    tls: {ca: ca.pem, server_name: orders.internal}
    circuit_breaker: {consecutive_failures: 4, open_for: 20s}
    outlier: {max_ejected_percent: 0}
    timeouts: {response: 15s, request: 0s}
    retries: {on: [connect_failure, 502]}
    max_pending: 0
  - name: orders-next
    endpoints: [{url: "http://${NEXT:-10.0.1.11:80}"}]

routes:
  - name: orders-v1
    hosts: [api.example.com, "*.Example.com"]
    match:
      - {path_prefix: /v1/orders, methods: [GET, POST]}
      - {path_prefix: /orders/, headers: [{name: X-Beta, value: 1}], query: [{name: v, value: "1"}]}
    listeners: [https]
    split: [{upstream: orders, weight: 90}, {upstream: orders-next, weight: 10}]
    rewrite: {path_prefix: /, host: "orders.internal:8080"}
    request_headers: {set: {X-Env: "${ENV}", x-literal: "$${ENV}"}, add: {via2: a}, remove: [X-Debug]}
    mirror: {upstream: orders-next, percent: 2.5}
    limits: [per-tenant]
    allow: {cidrs: [10.0.0.0/8, "::1"]}
    priority: high
    auth: [{jwt: {jwks: "https://id.example.com/keys", algorithms: [ES256]}}, {api_key: {}}, {mtls: {}}]
    cors: {origins: ["https://app.example.com", "https://*.example.org:8443"], methods: [GET], credentials: true, max_age: 10m}
    compress: {encodings: [gzip]}
    timeouts: {request: 5s, idle: 10m}
  - name: regex
    match: [{path_regex: "^/o/[0-9]+$"}]
    upstream: orders
    max_body: 0
  - name: moved
    hosts: [old.example.com]
    redirect: {scheme: https, status: 308}
  - name: teapot
    match: [{path: /tea}]
    respond: {status: 418, body: "short and stout\n", headers: {content-type: text/plain}}

limits:
  - {name: per-tenant, rate: 100/s, burst: 200, key: [tenant, "header:X-Plan"], concurrency: 50, wait: 0, when_isolated: open}
  - {name: daily, rate: 5000/d, key: [none], scope: node}

tenants:
  - name: acme
    identify: {header: X-Tenant, value: acme}
    priority: critical
    limits: {rate: 1000/s, burst: 2000, concurrency: 200}
