listeners:
  - name: partners
    address: ":8444"
    tls:
      certificates: [{cert: "secret:api-cert", key: "secret:api-key"}]
      client_ca: "secret:partners-ca"
      client_cert_required: true
