access:
  - name: blocked
    deny: {cidrs: [203.0.113.0/24]}
