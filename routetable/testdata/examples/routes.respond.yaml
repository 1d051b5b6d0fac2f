routes:
  - name: ping
    match: [{path: /ping}]
    respond:
      status: 200
      headers: {content-type: application/json}
      body: '{"ok": true}'
