listeners:
  - name: partners
    address: ":8444"
    tls:
      certificates:
        - {cert: /etc/meshgw/api.pem, key: /etc/meshgw/api-key.pem}
        - {cert: "secret:shop-cert", key: "secret:shop-key"}
