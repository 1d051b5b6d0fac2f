routes:
  - {name: cart, respond: {status: 200}}
owners:
  - {source: nomad, objects: [route/cart]}
