upstreams:
  - {name: orders, endpoints: ["http://10.0.1.10:8080"]}
routes:
  - name: orders
    allow: {cidrs: [10.0.0.0/8]}
    deny: {cidrs: [10.9.0.0/16]}
    upstream: orders
