upstreams:
  - {name: orders, endpoints: ["http://10.0.1.10:8080"]}
routes:
  - name: orders
    compress: {encodings: [gzip], min_bytes: 512}
    upstream: orders
