upstreams:
  - {name: orders, endpoints: ["http://10.0.1.10:8080"]}
routes:
  - name: reports
    match: [{path_prefix: /reports}]
    timeouts: {response: 5m, request: 5m}
    upstream: orders
