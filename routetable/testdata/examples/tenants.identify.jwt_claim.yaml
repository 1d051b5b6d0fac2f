tenants:
  - name: acme
    identify:
      jwt_claim: {name: org, value: acme}
