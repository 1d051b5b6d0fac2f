upstreams:
  - {name: orders, endpoints: ["http://10.0.1.10:8080"]}
routes:
  - name: orders
    match:
      - headers: [{name: user-agent, value_regex: "(?i).*mobile.*"}]
        query: [{name: version, value: "2"}]
    upstream: orders
