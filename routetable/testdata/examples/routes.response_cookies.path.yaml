upstreams:
  - {name: wiki, endpoints: ["http://10.0.1.10:8080"]}
routes:
  - name: wiki
    match: [{path_prefix: /wiki}]
    rewrite: {path_prefix: /}
    upstream: wiki
    response_cookies:
      - path: {from: /, to: /wiki}
        domain: {from: wiki.internal, to: example.com}
