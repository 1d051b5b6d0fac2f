teams:
  - name: orders
    areas:
      - {hosts: api.example.com, path_prefixes: /v1/orders}
    addresses: [10.1.0.0/16, "*.orders.internal"]
    uses: [secret/internal-ca]
