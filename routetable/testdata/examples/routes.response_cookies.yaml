upstreams:
  - {name: registry, endpoints: ["http://10.0.1.10:8080"]}
routes:
  - name: registry
    upstream: registry
    response_cookies:
      - {name: csrf, http_only: false}
      - {secure: true, http_only: true, same_site: lax}
