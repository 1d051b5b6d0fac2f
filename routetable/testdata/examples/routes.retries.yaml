upstreams:
  - {name: orders, endpoints: ["http://10.0.1.10:8080"]}
routes:
  - name: orders
    retries: {attempts: 3, on: [connect_failure, 503]}
    upstream: orders
