upstreams:
  - name: django
    endpoints: ["http://10.0.1.10:8080"]
    keepalive: {enabled: false}
