upstreams:
  - name: orders
    endpoints: ["http://10.0.1.10:8080", "http://10.0.1.11:8080"]
    health_check: {path: /healthz, interval: 5s, timeout: 2s, statuses: [2xx]}
