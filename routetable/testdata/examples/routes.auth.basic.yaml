upstreams:
  - {name: orders, endpoints: ["http://10.0.1.10:8080"]}
routes:
  - name: orders
    auth:
      - basic: {file: /etc/meshgw/users, realm: Staff}
    upstream: orders
