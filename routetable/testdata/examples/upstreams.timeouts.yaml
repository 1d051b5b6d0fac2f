upstreams:
  - name: orders
    endpoints: ["http://10.0.1.10:8080", "http://10.0.1.11:8080"]
    timeouts: {connect: 1s, response: 5s, request: 10s}
