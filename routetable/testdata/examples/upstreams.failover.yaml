upstreams:
  - name: orders
    endpoints:
      - {url: "http://10.0.1.10:8080", region: eu}
      - {url: "http://10.1.1.10:8080", region: us}
    failover: {regions: [eu, us], via: direct}
