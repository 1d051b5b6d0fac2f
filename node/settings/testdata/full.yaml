# Every key there is.
node: {name: eu-1, region: eu, zone: a, weight: 200, public_addresses: [203.0.113.10, "2001:db8::10"]}
data_dir: /var/lib/meshgw
routes_file: /etc/meshgw/routes.yaml
files_root: /srv/www
socket_dir: [/run/shop, /run/blog/]
cache: {size: 256MiB}
ready_file: /run/meshgw/ready.json
listen:
  http: ":80"
  https:
    address: ":443"
    certificates:
      - {cert: a.pem, key: a.key}
      - {cert: b.pem, key: b.key}
    client_ca: clients.pem
    http3: true
  https_redirect: true
  https_redirect_port: 4443
  mesh: ":7444"
  dns: 203.0.113.10:53
  more:
    - {name: internal, address: "127.0.0.1:8081"}
    - {name: partners, address: ":9443", tls: {certificates: [{cert: p.pem, key: p.key}], client_ca: partners.pem}}
  admin: 127.0.0.1:0
tls: [auto, www.example.com]
acme: {directory: "https://acme.example.com/directory", ca: acme-ca.pem, email: admin@example.com, profile: shortlived, new_names: 1000, key_id: id, key: bWFj, dns: "rfc2136:ns.example.com", dns_key_file: tsig.key, dns_wait: 2s}
mesh_tls: {ca: ca.pem, cert: node.pem, key: node.key, streams: prefer}
dns: {zone: GW.example.com., name_servers: [ns1.example.com, ns2.example.com], ttl: 20s, rate_limit: 200}
shedding: {cpu: 0.7}
gossip:
  bind: 10.0.0.1:7946
  advertise: 192.0.2.1:7946
  rpc: 127.0.0.1:7373
  rpc_auth: s3cret
  join:
    - 10.0.0.2
    - 10.0.0.3:7947
    - dnssrv+mesh.example.com
  keyring_file: testdata/keyring.json
  initial_keyring_file: /keyring/keyring.json
  profile: wan
  join_only: true
  forget_failed_after: 30m
  reclaim_limits_after: 10m
insecure: true
allow_chaos: true
watch_certificates: true
trusted_proxies: [10.0.0.0/8, 192.0.2.7]
envoys: [10.0.1.0/24]
proxy_protocol: [10.0.0.0/8]
forwarded: {host: X-Forwarded-Host, prefix: x-forwarded-prefix, cert: client-cert, headers: [X-Real-IP]}
admin: {tokens_file: /etc/meshgw/tokens, require_token: true, trust_local: true, no_tls_warning: true, tls: {cert: admin.pem, key: admin.key, client_ca: ops.pem}}
limits:
  {max_inflight: 1000, max_connections: 20000, max_connections_per_client: 100, idle_timeout: 2m, proxy_idle_timeout: 10m, max_request_line: 16384, max_header: 65536}
drain: {accept_for: 1s, finish_in: 1m}
requests: {records: 5000, bytes: 8388608}
tracing: {otlp: "https://otel.example.com:4318", ratio: 0.5}
log: {level: warn, format: json, access: 0.01, slow: 250ms, access_file: /var/log/meshgw/access.log, access_format: combined}
