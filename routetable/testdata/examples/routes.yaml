upstreams:
  - {name: orders, endpoints: ["http://10.0.1.10:8080"]}
routes:
  - name: orders
    hosts: [api.example.com]
    match: [{path_prefix: /orders}]
    max_body: 1MiB
    upstream: orders
