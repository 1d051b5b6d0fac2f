upstreams:
  - {name: orders, endpoints: ["http://10.0.1.10:8080"]}
limits:
  - {name: per-client, rate: 10/s, burst: 20, key: [client_ip]}
routes:
  - {name: orders, upstream: orders, limits: [per-client]}
