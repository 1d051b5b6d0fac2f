teams:
  - name: search
    areas:
      - hosts: search.example.com
        auth:
          - jwt: {issuer: "https://id.example.com", audience: search, algorithms: [RS256]}
