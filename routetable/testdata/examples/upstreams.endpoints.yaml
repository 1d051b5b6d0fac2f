upstreams:
  - name: orders
    endpoints:
      - {url: "http://10.0.1.10:8080", region: eu}
      - {url: "http://10.0.1.11:8080", region: eu, weight: 50}
      - {url: "dnssrv+http://_http._tcp.orders.us.internal", region: us}
