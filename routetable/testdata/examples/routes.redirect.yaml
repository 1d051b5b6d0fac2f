routes:
  - name: www
    hosts: [www.example.com]
    redirect: {host: example.com, status: 301}
