routes:
  - name: app
    files:
      dir: /srv/www/shop
      fallback: /index.html
      immutable: [/assets]
