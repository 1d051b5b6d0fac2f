upstreams:
  - {name: orders, endpoints: ["http://10.0.1.10:8080"]}
routes:
  - name: orders
    request_headers:
      set: {x-real-ip: "${client.ip}"}
      remove: [cookie]
    response_headers:
      add: {vary: accept-language}
    upstream: orders
