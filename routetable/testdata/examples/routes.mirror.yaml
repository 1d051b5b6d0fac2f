upstreams:
  - {name: orders, endpoints: ["http://10.0.1.10:8080"]}
  - {name: orders-next, endpoints: ["http://10.0.1.20:8080"]}
routes:
  - name: orders
    mirror: {upstream: orders-next, percent: 5}
    upstream: orders
