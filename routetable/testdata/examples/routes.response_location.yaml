routes:
  - name: app
    match: {path_prefix: /app}
    rewrite: {path_prefix: /}
    upstream: http://127.0.0.1:6767
    response_location:
      - {from: "http://127.0.0.1:6767/", to: /app/}
      - {from: /, to: /app/}
