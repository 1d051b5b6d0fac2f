upstreams:
  - {name: orders, endpoints: ["http://10.0.1.10:8080"]}
routes:
  - {name: api, match: [{path_prefix: /api}], upstream: orders}
  - name: overview
    match: [{path: /overview}]
    gather:
      - {name: orders, path: /api/orders, required: true}
      - {name: offers, path: "/api/offers?limit=3"}
