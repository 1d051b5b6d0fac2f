upstreams:
  - name: orders
    endpoints: ["https://10.0.1.10:8443", "https://10.0.1.11:8443"]
    tls: {ca: /etc/meshgw/ca.pem, server_name: orders.internal}
