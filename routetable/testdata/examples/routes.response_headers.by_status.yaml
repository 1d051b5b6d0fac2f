routes:
  - name: assets
    upstream: http://127.0.0.1:3000
    response_headers:
      by_status:
        - {statuses: [2xx, 3xx], set: {cache-control: "max-age=31536000"}}
