access:
  - name: office
    allow: {cidrs: [192.0.2.0/24, "2001:db8::/32"]}
    deny: {cidrs: [192.0.2.99]}
