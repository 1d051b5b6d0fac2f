upstreams:
  - {name: orders, endpoints: ["http://10.0.1.10:8080"]}
routes:
  - name: health
    match: [{path: /healthz}]
    access_log: {skip_successful: true}
    upstream: orders
  - name: orders
    access_log: {request_headers: [user-agent, x-client-version]}
    upstream: orders
