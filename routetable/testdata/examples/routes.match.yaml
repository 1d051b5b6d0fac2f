upstreams:
  - {name: orders, endpoints: ["http://10.0.1.10:8080"]}
routes:
  - name: orders
    match:
      - {path_prefix: /v1/orders, methods: [GET, POST]}
      - {path_regex: "/o/[0-9]+"}
    upstream: orders
