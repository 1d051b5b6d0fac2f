tenants:
  - name: acme
    identify: {mtls_san: acme.example.com}
    priority: high
