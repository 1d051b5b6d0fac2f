upstreams:
  - {name: orders, endpoints: ["http://10.0.1.10:8080"]}
routes:
  - name: orders
    auth:
      - forward:
          url: http://127.0.0.1:4180/oauth2/auth
          login_url: https://login.example.com/oauth2/start
          copy_headers: [x-auth-request-email]
    upstream: orders
