teams:
  - name: billing
    areas:
      - {hosts: billing.example.com, allow: [10.0.0.0/8]}
