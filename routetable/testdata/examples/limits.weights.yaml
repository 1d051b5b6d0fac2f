limits:
  - name: budget
    rate: 50000000/d  # 50 dollars a day
    key: [tenant]
    cost: llm_tokens
    weights:
      - {model: "large-*", input: 3, cached_input: 0.3, cache_write: 3.75, output: 15}
      - {model: "small-*", input: 0.25, output: 1.25}
