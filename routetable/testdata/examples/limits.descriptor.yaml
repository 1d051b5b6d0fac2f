limits:
  - name: logins
    rate: 5/m
    burst: 5
    descriptor:
      domain: edge
      entries: [path=/login, remote_address]
