upstreams:
  - {name: orders, endpoints: ["http://10.0.1.10:8080"]}
routes:
  - name: orders
    error_pages:
      - on: [5xx]
        source: any
        body: "<h1>Something went wrong</h1><p>Request ${request.id}</p>"
    upstream: orders
