teams:
  - name: orders
    areas:
      - {hosts: api.example.com, path_prefixes: /v1/orders, auth: {api_key: {}}, plans: [pro]}
      - {hosts: api.example.com, path_prefixes: /v1/orders/health, exempt_from: [team/orders]}
