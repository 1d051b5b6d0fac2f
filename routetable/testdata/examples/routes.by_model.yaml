upstreams:
  - {name: main, endpoints: ["https://llm.example.com"]}
  - {name: spare, endpoints: ["https://llm.example.net"]}
routes:
  - name: chat
    match: {path: /v1/chat/completions}
    auth: {api_key: {header: authorization}}
    plans: [free, pro]
    by_model:
      - {model: "large-*", upstreams: [main, spare], plans: pro}
      - {model: "small-*", upstreams: spare}
