tenants:
  - name: acme
    identify: {mtls_san: acme.example.com}
    limits: {rate: 1000/s, concurrency: 200}
