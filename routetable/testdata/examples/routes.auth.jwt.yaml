upstreams:
  - {name: orders, endpoints: ["http://10.0.1.10:8080"]}
routes:
  - name: orders
    auth:
      - jwt:
          jwks: https://login.example.com/.well-known/jwks.json
          issuer: https://login.example.com/
          audience: orders
          algorithms: [RS256]
    upstream: orders
