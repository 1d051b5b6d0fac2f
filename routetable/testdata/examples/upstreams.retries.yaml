upstreams:
  - name: orders
    endpoints: ["http://10.0.1.10:8080", "http://10.0.1.11:8080"]
    retries: {attempts: 3, on: [connect_failure, reset, 502, 503]}
