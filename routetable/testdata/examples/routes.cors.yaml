upstreams:
  - {name: orders, endpoints: ["http://10.0.1.10:8080"]}
routes:
  - name: orders
    cors:
      origins: ["https://app.example.com"]
      methods: [GET, POST, DELETE]
      headers: [authorization, content-type]
      max_age: 1h
    upstream: orders
