upstreams:
  - {name: orders, endpoints: ["http://10.0.1.10:8080"]}
tenants:
  - name: acme
    identify: {api_key_sha256: [0a1f74b494633159582654a139516e7a2374e2648043fb203412680cf85d1e32]}
routes:
  - name: orders
    auth:
      - api_key: {header: x-token}
    upstream: orders
