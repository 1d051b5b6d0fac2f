upstreams:
  - name: orders
    endpoints: ["http://10.0.1.10:8080", "http://10.0.1.11:8080"]
    health_check: {path: /healthz}
    max_connections: 100
