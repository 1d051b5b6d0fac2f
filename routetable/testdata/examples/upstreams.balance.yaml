upstreams:
  - name: orders
    endpoints: ["http://10.0.1.10:8080", "http://10.0.1.11:8080"]
    balance: {policy: consistent_hash, hash_balance_factor: 125}
