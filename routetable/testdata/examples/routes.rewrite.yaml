upstreams:
  - {name: orders, endpoints: ["http://10.0.1.10:8080"]}
routes:
  - name: orders
    match: [{path_prefix: /api}]
    rewrite: {path_prefix: /, host: orders.internal}
    upstream: orders
