listeners:
  - {name: internal, address: ":8081", region: eu}
routes:
  - {name: ping, listeners: [internal], respond: {status: 204}}
