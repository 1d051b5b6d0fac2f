package settings

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/dataplane/protocol/message"
	"github.com/meshgw/meshgw/internal/telemetry/tracing"
	"github.com/meshgw/meshgw/internal/text/values"
)

const envPrefix = "MESHGW_"

const (
	maxNodeName  = 128 // a limit of Serf
	maxPlaceName = 64  // for regions and zones, which are metric labels

	// MaxWeight is the largest weight of a node.
	MaxWeight = 65535
)

// Setting is one setting of a node, with its flag, file key and environment variable. The
// parsers, the help and the reference page are all based on the table that Settings returns.
type Setting struct {
	Flag    string // without dashes; empty if only the file can set it
	Key     string // in the file, with dots between levels
	Value   string // placeholder in the help, such as ADDR or FILE; empty for a switch
	Default string // as a user would write it
	Absent  string // what happens without a value, if there is no Default
	Help    string // one line
	Many    bool   // may be repeated, or be a list
	Live    bool   // a running node takes a new value from the file when it reloads

	set func(values []string) error
}

// Env returns the name of the environment variable.
func (s Setting) Env() string {
	return envPrefix + strings.ToUpper(strings.ReplaceAll(s.Flag, "-", "_"))
}

// Switch reports whether the flag takes no value.
func (s Setting) Switch() bool { return s.Value == "" }

// split splits a list given as one text.
func (s Setting) split(value string) []string {
	if !s.Many {
		return []string{value}
	}
	items := strings.FieldsFunc(value, func(r rune) bool { return r == ',' || r == ' ' })
	return slices.DeleteFunc(items, func(s string) bool { return s == "" })
}

// Settings returns every setting that has a flag, in the order of the help.
func Settings() []Setting {
	return slices.DeleteFunc(settings(), func(s Setting) bool { return s.Flag == "" })
}

// settings returns all settings, for those who only read them.
func settings() []Setting { return new(draft).settings() }

// settings returns all settings. Their set functions set d.
func (d *draft) settings() []Setting {
	return slices.Concat(d.nodeSettings(), d.listenSettings(), d.dnsSettings(), d.gossipSettings(), d.serveSettings())
}

func (d *draft) nodeSettings() []Setting {
	return []Setting{
		{
			Flag:   "node",
			Key:    "node.name",
			Value:  "NAME",
			Absent: "the host name",
			Help:   "name of this node, unique in the mesh",
			set:    name(&d.Node.Name, 1, maxNodeName),
		},
		{
			Flag:    "region",
			Key:     "node.region",
			Value:   "NAME",
			Default: "default",
			Help:    "region this node serves",
			set:     name(&d.Node.Region, 1, maxPlaceName),
		},
		{
			Flag:   "zone",
			Key:    "node.zone",
			Value:  "NAME",
			Absent: "none",
			Help:   "zone within the region",
			set:    name(&d.Node.Zone, 0, maxPlaceName),
		},
		{
			Flag:    "weight",
			Key:     "node.weight",
			Value:   "N",
			Default: "100",
			Help:    "capacity relative to other nodes, 1 to 65535",
			Live:    true,
			set:     number(&d.Node.Weight, 1, MaxWeight),
		},
		{
			Flag:    "data-dir",
			Key:     "data_dir",
			Value:   "DIR",
			Default: "./meshgw-data",
			Help:    "directory for data that must survive a restart",
			set:     text(&d.DataDir),
		},
		{
			Flag:   "routes",
			Key:    "routes_file",
			Value:  "FILE",
			Absent: "none",
			Help:   "route file, applied at start and whenever it changes",
			set:    text(&d.RoutesFile),
		},
		{
			Flag:   "upstream",
			Key:    "upstream",
			Value:  "URL",
			Absent: "none",
			Many:   true,
			Help:   "proxy all requests to this service, instead of using a route file",
			set:    d.upstreamURLs,
		},
		{
			Flag:   "files-root",
			Key:    "files_root",
			Value:  "DIR",
			Absent: "routes cannot serve files",
			Many:   true,
			Help:   "directory in or below which routes may serve static files",
			set:    directories(&d.FilesRoots),
		},
		{
			Flag:   "socket-dir",
			Key:    "socket_dir",
			Value:  "DIR",
			Absent: "routes cannot use unix sockets",
			Many:   true,
			Help:   "directory with unix sockets that upstreams may use as endpoints",
			set:    directories(&d.SocketDirs),
		},
		{
			Flag:   "ready-file",
			Key:    "ready_file",
			Value:  "FILE",
			Absent: "none",
			Help:   "file to which the node writes its addresses, as JSON, once it is serving",
			set:    text(&d.ReadyFile),
		},
	}
}

func (d *draft) listenSettings() []Setting {
	return []Setting{
		{
			Flag:    "http",
			Key:     "listen.http",
			Value:   "ADDR",
			Default: ":8080",
			Help:    "listen address for HTTP",
			set:     address(&d.Listen.HTTP),
		},
		{
			Flag:   "https",
			Key:    "listen.https.address",
			Value:  "ADDR",
			Absent: ":8443 with a certificate, otherwise closed",
			Help:   "listen address for HTTPS",
			set:    address(&d.Listen.HTTPS),
		},
		{
			Flag: "http3",
			Key:  "listen.https.http3",
			Help: "also serve HTTP/3 on the UDP port of --https, and announce it in the header Alt-Svc",
			set:  onOff(&d.Listen.HTTP3),
		},
		{
			Flag: "https-redirect",
			Key:  "listen.https_redirect",
			Help: "redirect HTTP requests to HTTPS if their host has a certificate, except for ACME challenges and routes with allow_http; routes with basic or login are redirected without it",
			set:  onOff(&d.Listen.RedirectToHTTPS),
		},
		{
			Flag:   "https-redirect-port",
			Key:    "listen.https_redirect_port",
			Value:  "PORT",
			Absent: "443 for clients of port 80, otherwise the port of --https",
			Help:   "port to which redirects to HTTPS send clients",
			set:    number(&d.Listen.RedirectPort, 1, 65535),
		},
		{
			Flag:   "tls-cert",
			Key:    "listen.https.certificates[].cert",
			Value:  "FILE",
			Absent: "none",
			Help:   "PEM certificate chain for HTTPS",
			set:    text(&d.pair.Cert),
		},
		{
			Flag:   "tls-key",
			Key:    "listen.https.certificates[].key",
			Value:  "FILE",
			Absent: "none",
			Help:   "PEM private key for --tls-cert",
			set:    text(&d.pair.Key),
		},
		{
			Flag:   "tls-client-ca",
			Key:    "listen.https.client_ca",
			Value:  "FILE",
			Absent: "no client certificates",
			Help:   "PEM certificates of the CAs that sign client certificates for HTTPS",
			set:    text(&d.Listen.ClientCA),
		},
		{
			Flag: "watch-certificates",
			Key:  "watch_certificates",
			Help: "reload the certificate, key and CA files of these settings within five seconds of a change",
			set:  onOff(&d.WatchCertificates),
		},
		{
			Flag:   "tls",
			Key:    "tls",
			Value:  "auto|routes|NAME",
			Absent: "only certificates from files",
			Many:   true,
			Help:   "obtain and renew certificates by ACME. Use auto for all hosts in the route table, or routes for only the routes that set tls: auto. Any other value is a host name or IP address. By setting this, you accept the CA's terms of service",
			set:    d.automaticNames,
		},
		{
			Flag:    "acme-directory",
			Key:     "acme.directory",
			Value:   "URL",
			Default: "https://acme-v02.api.letsencrypt.org/directory",
			Help:    "ACME directory URL of the CA that --tls uses",
			set:     checked(&d.ACME.Directory, checkDirectory),
		},
		{
			Flag:   "acme-ca",
			Key:    "acme.ca",
			Value:  "FILE",
			Absent: "the system's CAs",
			Help:   "PEM root certificates that verify the ACME server, for a private CA",
			set:    text(&d.ACME.CA),
		},
		{
			Flag:   "acme-email",
			Key:    "acme.email",
			Value:  "ADDRESS",
			Absent: "none",
			Help:   "email address to which the CA sends notices about your account",
			set:    checked(&d.ACME.Email, checkEmail),
		},
		{
			Flag:   "acme-profile",
			Key:    "acme.profile",
			Value:  "NAME",
			Absent: "the CA chooses",
			Help:   "certificate profile to request; Let's Encrypt offers classic, tlsserver and shortlived",
			set:    checked(&d.ACME.Profile, checkProfile),
		},
		{
			Flag:   "acme-dns",
			Key:    "acme.dns",
			Value:  "mesh|cloudflare|exec:COMMAND|rfc2136:ADDR",
			Absent: "HTTP-01 and TLS-ALPN-01, for which the CA connects to the nodes",
			Help:   "use the DNS-01 challenge, which wildcard certificates require. The node creates the records in the mesh's own --dns-zone, through Cloudflare's API, by running COMMAND, or by sending dynamic updates to the name server at ADDR",
			set:    checked(&d.ACME.DNS, checkDNS),
		},
		{
			Flag:   "acme-dns-key",
			Key:    "acme.dns_key_file",
			Value:  "FILE",
			Absent: "updates are not signed",
			Help:   "API token for cloudflare, or TSIG key for rfc2136 updates in the format of tsig-keygen",
			set:    text(&d.ACME.DNSKeyFile),
		},
		{
			Flag:    "acme-dns-wait",
			Key:     "acme.dns_wait",
			Value:   "D",
			Default: "10s",
			Help:    "how long to wait for a new DNS record to reach all name servers",
			set:     duration(&d.ACME.DNSWait),
		},
		{
			Flag:    "acme-new-names",
			Key:     "acme.new_names",
			Value:   "N",
			Default: "150",
			Help:    "how many certificates the mesh may request for new names on demand (tls_ask) in three hours; the rest of the CA's rate limit is left for renewals",
			set:     number(&d.ACME.NewNames, 1, 1_000_000),
		},
		{
			Flag:   "acme-key-id",
			Key:    "acme.key_id",
			Value:  "ID",
			Absent: "none",
			Help:   "key ID for a CA that requires external account binding (EAB)",
			set:    text(&d.ACME.KeyID),
		},
		{
			Flag:   "acme-key",
			Key:    "acme.key",
			Value:  "KEY",
			Absent: "none",
			Help:   "base64url HMAC key for --acme-key-id",
			set:    d.macKey,
		},
		{
			Flag:   "mesh",
			Key:    "listen.mesh",
			Value:  "ADDR",
			Absent: ":7443 with --mesh-cert, 127.0.0.1:7443 with --insecure, otherwise closed",
			Help:   "listen address for requests that nodes in other regions forward to this node",
			set:    address(&d.Listen.Mesh),
		},
		{
			Flag:   "mesh-ca",
			Key:    "mesh_tls.ca",
			Value:  "FILE",
			Absent: "none",
			Help:   "PEM certificates of the mesh CA",
			set:    text(&d.MeshTLS.CA),
		},
		{
			Flag:    "mesh-streams",
			Key:     "mesh_tls.streams",
			Value:   "require|prefer",
			Default: "require",
			Help:    "whether gossip streams require the peer to have a mesh certificate; use prefer while you add certificates to a running mesh",
			set:     choice(&d.Gossip.Streams, "require", "prefer"),
		},
		{
			Flag: "mesh-auto",
			Key:  "mesh_tls.auto",
			Help: "use the mesh CA and the certificate that meshgw init or meshgw join stored in the data directory, and renew the certificate automatically. This is the default if the data directory contains them. The CAs in --mesh-ca are trusted as well",
			set:  onOff(&d.MeshTLS.Auto),
		},
		{
			Flag:   "mesh-cert-lifetime",
			Key:    "mesh_tls.lifetime",
			Value:  "D",
			Absent: "2160h, which is 90 days",
			Help:   "how long an automatic mesh certificate is valid; it is renewed after a third of that time",
			set:    certificateLifetime(&d.MeshTLS.Lifetime),
		},
		{
			Flag:   "mesh-cert",
			Key:    "mesh_tls.cert",
			Value:  "FILE",
			Absent: "none",
			Help:   "PEM mesh certificate of this node, issued for the node's name",
			set:    text(&d.MeshTLS.Cert),
		},
		{
			Flag:   "mesh-key",
			Key:    "mesh_tls.key",
			Value:  "FILE",
			Absent: "none",
			Help:   "PEM private key for --mesh-cert",
			set:    text(&d.MeshTLS.Key),
		},
		{
			Key:    moreKey,
			Many:   true,
			Absent: "none",
			Help:   "additional listeners for clients: a list of {name, address, tls: {certificates: [{cert, key}]}}",
			set:    notAList,
		},
		{
			Flag:    "admin",
			Key:     "listen.admin",
			Value:   "ADDR",
			Default: "127.0.0.1:9901",
			Help:    "listen address for the admin API, status page and metrics",
			set:     d.adminAddress,
		},
		{
			Flag:   "admin-tokens",
			Key:    "admin.tokens_file",
			Value:  "FILE",
			Absent: "none",
			Help:   "file with the tokens that the admin API accepts, one per line as NAME ROLE TOKEN. ROLE is read, write, source, purge or tenants, and TOKEN may be ${VARIABLE} or san:NAME",
			set:    text(&d.AdminTokensFile),
		},
		{
			Flag: "admin-require-token",
			Key:  "admin.require_token",
			Help: "require a token for the admin API, as a tokens file does. Callers use the tokens and rules of 'meshgw token'",
			set:  onOff(&d.AdminNeedsToken),
		},
		{
			Flag: "admin-trust-local",
			Key:  "admin.trust_local",
			Help: "let every account on this machine use the whole admin API without a token. Do not set this if a local proxy forwards requests to the admin port, because the proxy's clients would be trusted too",
			set:  onOff(&d.AdminTrustLocal),
		},
		{
			Flag: "admin-no-tls-warning",
			Key:  "admin.no_tls_warning",
			Help: "do not warn that tokens reach the admin port unencrypted; tokens are still required",
			set:  onOff(&d.AdminNoTLSWarning),
		},
		{
			Flag:   "admin-tls-cert",
			Key:    "admin.tls.cert",
			Value:  "FILE",
			Absent: "no TLS",
			Help:   "PEM certificate chain for the admin port",
			set:    text(&d.AdminTLS.Cert),
		},
		{
			Flag:   "admin-tls-key",
			Key:    "admin.tls.key",
			Value:  "FILE",
			Absent: "none",
			Help:   "PEM private key for --admin-tls-cert",
			set:    text(&d.AdminTLS.Key),
		},
		{
			Flag:   "admin-client-ca",
			Key:    "admin.tls.client_ca",
			Value:  "FILE",
			Absent: "no client certificates",
			Help:   "PEM certificates of the CAs that sign client certificates for the admin API; a client can present such a certificate instead of a token",
			set:    text(&d.AdminTLS.ClientCA),
		},
	}
}

func (d *draft) gossipSettings() []Setting {
	return []Setting{
		{
			Flag:   "bind",
			Key:    "gossip.bind",
			Value:  "ADDR",
			Absent: ":7946 with a keyring, otherwise 127.0.0.1:7946",
			Help:   "listen address for gossip, over TCP and UDP",
			set:    address(&d.Gossip.Bind),
		},
		{
			Flag:   "advertise",
			Key:    "gossip.advertise",
			Value:  "ADDR",
			Absent: "detected",
			Help:   "IP address, with an optional port, at which other nodes reach this node's gossip port",
			set:    d.advertised,
		},
		{
			Flag:    "rpc",
			Key:     "gossip.rpc",
			Value:   "ADDR",
			Default: "127.0.0.1:7373",
			Help:    "listen address for Serf's RPC, which the serf command uses",
			set:     address(&d.Gossip.RPC),
		},
		{
			Flag:   "rpc-auth",
			Key:    "gossip.rpc_auth",
			Value:  "KEY",
			Absent: "only root, the node's account and its group can use the RPC",
			Help:   "key that clients of Serf's RPC must present",
			set:    secret(&d.Gossip.RPCAuth),
		},
		{
			Flag:   "join",
			Key:    "gossip.join",
			Value:  "ADDR",
			Absent: "starts a new mesh that others can join",
			Many:   true,
			Help:   "address of a node to join: HOST, HOST:PORT or dnssrv+NAME",
			set:    d.seeds,
		},
		{
			Flag: "join-only",
			Key:  "gossip.join_only",
			Help: "never start a new mesh: with an empty data directory, wait for a node that has the mesh's data. This is the default after meshgw join",
			set:  onOff(&d.Gossip.JoinOnly),
		},
		{
			Flag:   "keyring",
			Key:    "gossip.keyring_file",
			Value:  "FILE",
			Absent: "gossip accepts only this account's nodes on this machine, which share the key in ~/.meshgw-local-key",
			Help:   "JSON array of base64 keys that encrypt gossip",
			set:    text(&d.Gossip.KeyringFile),
		},
		{
			Flag:   "initial-keyring",
			Key:    "gossip.initial_keyring_file",
			Value:  "FILE",
			Absent: "none",
			Help:   "keyring that is copied to --keyring if that file does not exist yet, such as a Kubernetes Secret",
			set:    text(&d.Gossip.InitialKeyringFile),
		},
		{
			Flag:    "profile",
			Key:     "gossip.profile",
			Value:   "local|lan|wan",
			Default: "lan",
			Help:    "gossip timing profile; local is for nodes on one machine",
			set:     choice(&d.Gossip.Profile, "local", "lan", "wan"),
		},
		{
			Flag:   "forget-failed-after",
			Key:    "gossip.forget_failed_after",
			Value:  "D",
			Absent: "72 hours",
			Help:   "how long a failed node stays in the member list; a longer network partition needs --join seeds to heal",
			set:    atLeastASecond(&d.Gossip.ForgetFailedAfter),
		},
		{
			Flag:   "reclaim-limits-after",
			Key:    "gossip.reclaim_limits_after",
			Value:  "D",
			Absent: "1 minute",
			Help:   "how long a failed node keeps its share of each limit and its slots; a longer network partition can exceed the limits",
			set:    atLeastAMinute(&d.Gossip.ReclaimLimitsAfter),
		},
		{
			Flag: "insecure",
			Key:  "insecure",
			Help: "allow unencrypted and unauthenticated ports that other machines can reach",
			set:  onOff(&d.Insecure),
		},
	}
}

func (d *draft) serveSettings() []Setting {
	return []Setting{
		{
			Flag:   "trusted-proxies",
			Key:    "trusted_proxies",
			Value:  "CIDR",
			Absent: "none",
			Many:   true,
			Help:   "network that contains your proxies; the node accepts forwarding headers from its addresses",
			Live:   true,
			set:    networks(&d.TrustedProxies),
		},
		{
			Flag:   "envoys",
			Key:    "envoys",
			Value:  "CIDR",
			Absent: "none",
			Many:   true,
			Help:   "network of the Envoys that meshgw-xds configures; the node accepts the client's address and scheme from them",
			Live:   true,
			set:    networks(&d.Envoys),
		},
		{
			Flag:   "forwarded-host",
			Key:    "forwarded.host",
			Value:  "FIELD",
			Absent: "only the Host header",
			Help:   "header in which trusted proxies send the host that the client requested; it is used in redirects and passed to endpoints, but never affects routing",
			Live:   true,
			set:    field(&d.Forwarded.Host),
		},
		{
			Flag:   "forwarded-prefix",
			Key:    "forwarded.prefix",
			Value:  "FIELD",
			Absent: "none",
			Help:   "header in which trusted proxies send the path prefix that they removed; it is used in redirects and passed to endpoints",
			Live:   true,
			set:    field(&d.Forwarded.Prefix),
		},
		{
			Flag:   "forwarded-cert",
			Key:    "forwarded.cert",
			Value:  "FIELD",
			Absent: "none is accepted",
			Help:   "header in which trusted proxies send the client certificate; the proxies must verify the certificate and remove the header from client requests",
			Live:   true,
			set:    field(&d.Forwarded.Cert),
		},
		{
			Flag:   "forwarded-headers",
			Key:    "forwarded.headers",
			Value:  "FIELD",
			Absent: "none",
			Many:   true,
			Help:   "header that endpoints get from trusted proxies and from no other client, such as X-Real-IP or X-Forwarded-User; the proxies must set it or remove it in every request",
			Live:   true,
			set:    forwardedHeaders(&d.ForwardedHeaders),
		},
		{
			Flag:   "proxy-protocol",
			Key:    "proxy_protocol",
			Value:  "CIDR",
			Absent: "none",
			Many:   true,
			Help:   "network of load balancers that use the PROXY protocol, version 1 or 2; their connections are closed if they lack the PROXY header",
			Live:   true,
			set:    networks(&d.ProxyProtocol),
		},
		{
			Flag:   "max-inflight",
			Key:    "limits.max_inflight",
			Value:  "N",
			Absent: "depends on the memory",
			Help:   "maximum number of concurrent requests; further requests are rejected. The memory budget always applies as well",
			Live:   true,
			set:    number(&d.MaxInflight, 1, 1<<24),
		},
		{
			Flag:    "max-connections",
			Key:     "limits.max_connections",
			Value:   "N",
			Default: "50000",
			Help:    "maximum number of open client connections",
			Live:    true,
			set:     number(&d.MaxConns, 1, 1<<24),
		},
		{
			Flag:   "max-connections-per-client",
			Key:    "limits.max_connections_per_client",
			Value:  "N",
			Absent: "no limit",
			Help:   "maximum number of connections from one client address (for IPv6, one /64 network); trusted proxies, Envoys and other nodes are not counted",
			Live:   true,
			set:    number(&d.MaxConnsPerIP, 1, 1<<24),
		},
		{
			Flag:    "idle-timeout",
			Key:     "limits.idle_timeout",
			Value:   "D",
			Default: "60s",
			Help:    "how long a client's connection may be idle between requests",
			Live:    true,
			set:     atLeastASecond(&d.IdleTimeout),
		},
		{
			Flag:    "proxy-idle-timeout",
			Key:     "limits.proxy_idle_timeout",
			Value:   "D",
			Default: "620s",
			Help:    "idle timeout for connections from trusted proxies and Envoys; it must be longer than the proxy's own idle timeout, or the proxy loses requests",
			Live:    true,
			set:     atLeastASecond(&d.ProxyIdleTimeout),
		},
		{
			Flag:    "max-request-line",
			Key:     "limits.max_request_line",
			Value:   "N",
			Default: "8192",
			Help:    "maximum size in bytes of a request line, which includes the path and the query",
			set:     byteCount(&d.MaxRequestLine, 1<<10, 1<<20),
		},
		{
			Flag:    "max-header",
			Key:     "limits.max_header",
			Value:   "N",
			Default: "32768",
			Help:    "maximum size in bytes of a request's headers, including the request line; use the same value on all nodes",
			set:     byteCount(&d.MaxHeader, 4<<10, 1<<20),
		},
		{
			Flag:    "cache-size",
			Key:     "cache.size",
			Value:   "SIZE",
			Default: "64MiB",
			Help:    "maximum memory for cached responses; the cache never takes more than a quarter of the memory budget",
			set:     size(&d.CacheSize),
		},
		{
			Flag:    "shed-cpu",
			Key:     "shedding.cpu",
			Value:   "F",
			Default: "0.80",
			Help:    "CPU usage above which requests are rejected, lowest priority first; 0 turns this off",
			Live:    true,
			set:     share(&d.ShedCPU),
		},
		{
			Flag:    "drain",
			Key:     "drain.accept_for",
			Value:   "D",
			Default: "5s",
			Help:    "how long the node keeps accepting requests after SIGTERM or SIGINT",
			Live:    true,
			set:     duration(&d.Drain.AcceptFor),
		},
		{
			Flag:    "drain-finish",
			Key:     "drain.finish_in",
			Value:   "D",
			Default: "30s",
			Help:    "how long requests in progress may take to finish once the node has stopped accepting requests",
			Live:    true,
			set:     duration(&d.Drain.FinishIn),
		},
		{
			Flag:    "log-level",
			Key:     "log.level",
			Value:   "LEVEL",
			Default: "info",
			Help:    "lowest level that is logged: debug, info, warn or error",
			Live:    true,
			set:     d.logLevel,
		},
		{
			Flag:   "log-format",
			Key:    "log.format",
			Value:  "json|console",
			Absent: "console on a terminal, otherwise json",
			Help:   "format of the log",
			set:    choice(&d.Log.Format, "json", "console"),
		},
		{
			Flag:    "requests",
			Key:     "requests.records",
			Value:   "N",
			Default: "100000",
			Help:    "number of recent requests kept for meshgw trace",
			set:     number(&d.Requests.Records, 16, 1<<24),
		},
		{
			Flag:    "requests-bytes",
			Key:     "requests.bytes",
			Value:   "N",
			Default: "67108864",
			Help:    "maximum memory in bytes for the requests kept for meshgw trace",
			set:     byteCount(&d.Requests.Bytes, 1<<20, 1<<34),
		},
		{
			Flag:    "access-log",
			Key:     "log.access",
			Value:   "all|errors|off|RATIO",
			Default: "all",
			Help:    "which requests are logged; with a ratio, errors and slow requests are always logged",
			Live:    true,
			set:     d.accessLog,
		},
		{
			Flag:    "access-log-slow",
			Key:     "log.slow",
			Value:   "D",
			Default: "1s",
			Help:    "requests that take longer than this count as slow; slow requests are kept longer for meshgw trace, and are logged even if --access-log is a ratio",
			Live:    true,
			set:     duration(&d.Log.Access.Slow),
		},
		{
			Flag:   "access-log-file",
			Key:    "log.access_file",
			Value:  "FILE",
			Absent: "standard error",
			Help:   "file to which the access log is appended; SIGUSR1 and a reload reopen it",
			set:    text(&d.Log.AccessFile),
		},
		{
			Flag:   "access-log-format",
			Key:    "log.access_format",
			Value:  "json|combined",
			Absent: "json",
			Help:   "format of the access log; combined is the format of nginx and Apache, and includes query strings",
			set:    choice(&d.Log.AccessFormat, "json", "combined"),
		},
		{
			Flag: "allow-chaos",
			Key:  "allow_chaos",
			Help: "allow the admin API to inject faults for tests (/v1/chaos)",
			set:  onOff(&d.AllowChaos),
		},
		{
			Flag:   "otlp",
			Key:    "tracing.otlp",
			Value:  "URL",
			Absent: "off",
			Help:   "OpenTelemetry collector for traces: http://HOST:4318 or grpc://HOST:4317; use https or grpcs for TLS",
			set:    checked(&d.Tracing.OTLP, tracing.CheckURL),
		},
		{
			Flag:    "trace-ratio",
			Key:     "tracing.ratio",
			Value:   "F",
			Default: "0.01",
			Help:    "share of new traces that are sampled, from 0 to 1; failed requests are always traced",
			Live:    true,
			set:     share(&d.Tracing.Ratio),
		},
	}
}

// parsed returns a setter for a value that parse converts. want describes the valid ones.
func parsed[T any](field *T, want string, parse func(string) (value T, ok bool)) func([]string) error {
	return func(values []string) error {
		value, ok := parse(values[0])
		if !ok {
			return fmt.Errorf("%q: want %s", values[0], want)
		}
		*field = value
		return nil
	}
}

// checked returns a setter for a text that check accepts.
func checked(field *string, check func(string) error) func([]string) error {
	return func(values []string) error {
		if err := check(values[0]); err != nil {
			return err
		}
		*field = values[0]
		return nil
	}
}

func text(field *string) func([]string) error {
	return checked(field, func(value string) error {
		if value == "" {
			return errors.New("empty")
		}
		return nil
	})
}

// directories returns a setter that makes each path absolute. The directories may be created later.
func directories(field *[]string) func([]string) error {
	return func(values []string) (err error) {
		dirs := make([]string, len(values))
		for i, value := range values {
			if value == "" {
				return errors.New("empty")
			}
			if dirs[i], err = filepath.Abs(value); err != nil {
				return err
			}
		}
		*field = dirs
		return nil
	}
}

func secret(field *Secret) func([]string) error {
	return parsed(field, "", func(value string) (Secret, bool) { return Secret(value), true })
}

// field parses the name of a header field.
func field(of *string) func([]string) error {
	const allowed = "abcdefghijklmnopqrstuvwxyz0123456789-"
	return parsed(of, "a header name made of A-Z a-z 0-9 -", func(value string) (string, bool) {
		name := strings.ToLower(value)
		return name, name != "" && strings.Trim(name, allowed) == ""
	})
}

// forwardedHeaders rejects the headers that the gateway writes itself, because endpoints would get them twice.
func forwardedHeaders(names *[]string) func([]string) error {
	allowed := []message.ID{message.Other, message.XForwardedOther, message.ClientIdentity, message.Forwarded}
	return func(values []string) error {
		all := make([]string, len(values))
		for i := range values {
			if err := field(&all[i])(values[i:]); err != nil {
				return err
			}
			isPortOrPrefix := all[i] == "x-forwarded-port" || all[i] == "x-forwarded-prefix"
			if !slices.Contains(allowed, message.Identify([]byte(all[i]))) || isPortOrPrefix {
				return fmt.Errorf(
					"%q: the gateway sets this header itself; see --trusted-proxies, --forwarded-host and --forwarded-prefix",
					values[i],
				)
			}
		}
		*names = all
		return nil
	}
}

func name(field *string, shortest, longest int) func([]string) error {
	return checked(field, func(value string) error { return checkName(value, shortest, longest) })
}

// CheckNodeName returns an error if a node cannot have this name.
func CheckNodeName(name string) error { return checkName(name, 1, maxNodeName) }

func checkName(name string, shortest, longest int) error {
	const allowed = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789._-"
	if len(name) < shortest || len(name) > longest || strings.Trim(name, allowed) != "" {
		return fmt.Errorf("%q: want %d to %d of A-Z a-z 0-9 . _ -", name, shortest, longest)
	}
	return nil
}

func number(field *int, low, high int) func([]string) error {
	return parsed(field, fmt.Sprintf("an integer from %d to %d", low, high), func(value string) (int, bool) {
		n, err := strconv.Atoi(value)
		return n, err == nil && n >= low && n <= high
	})
}

func size(field *int64) func([]string) error {
	return func(texts []string) error {
		if err := (*values.Bytes)(field).UnmarshalText([]byte(texts[0])); err != nil {
			return fmt.Errorf("%q: %w", texts[0], err)
		}
		return nil
	}
}

// byteCount is like number, but also accepts a size with a unit.
func byteCount(field *int, low, high int) func([]string) error {
	return func(texts []string) error {
		var n int64
		if err := size(&n)(texts); err != nil {
			return err
		}
		if n < int64(low) || n > int64(high) {
			return fmt.Errorf("%q: want %d to %d bytes", texts[0], low, high)
		}
		*field = int(n)
		return nil
	}
}

func share(field *float64) func([]string) error {
	return parsed(field, "a share from 0 to 1", parseShare)
}

func parseShare(value string) (float64, bool) {
	f, err := strconv.ParseFloat(value, 64)
	return f, err == nil && f >= 0 && f <= 1 // NaN fails these comparisons
}

func duration(field *time.Duration) func([]string) error {
	return parsed(field, "a duration such as 500ms, 30s or 5m", func(value string) (time.Duration, bool) {
		v, err := values.ParseDuration(value)
		return v, err == nil
	})
}

func atLeastASecond(field *time.Duration) func([]string) error {
	return parsed(field, "a duration of at least 1s", func(value string) (time.Duration, bool) {
		v, err := values.ParseDuration(value)
		return v, err == nil && v >= time.Second
	})
}

func atLeastAMinute(field *time.Duration) func([]string) error {
	return parsed(field, "a duration of at least 1m", func(value string) (time.Duration, bool) {
		v, err := values.ParseDuration(value)
		return v, err == nil && v >= time.Minute
	})
}

// certificateLifetime has a minimum because certificates state their validity in whole seconds.
func certificateLifetime(field *time.Duration) func([]string) error {
	return parsed(field, "a duration of at least 5s, such as 720h", func(value string) (time.Duration, bool) {
		v, err := values.ParseDuration(value)
		return v, err == nil && v >= 5*time.Second
	})
}

func onOff(field *bool) func([]string) error {
	return parsed(field, "true or false", func(value string) (bool, bool) {
		on, err := strconv.ParseBool(value)
		return on, err == nil
	})
}

func choice(field *string, of ...string) func([]string) error {
	return parsed(field, "one of "+strings.Join(of, ", "), func(value string) (string, bool) {
		value = strings.ToLower(value)
		return value, slices.Contains(of, value)
	})
}

func address(field *string) func([]string) error {
	return checked(field, checkAddress)
}

// advertised also accepts an IP address without a port, because Kubernetes provides it that
// way.
func (d *draft) advertised(values []string) error {
	addr := values[0]
	if ip, err := netip.ParseAddr(addr); err == nil {
		if host, ok := strings.CutSuffix(addr, ":7946"); ok { // an IPv6 address and port without brackets
			return fmt.Errorf("%q: write an IPv6 address with a port as [%s]:7946", addr, host)
		}
		addr = net.JoinHostPort(ip.String(), "0")
	}
	if host, _, err := net.SplitHostPort(addr); err != nil || (host != "" && net.ParseIP(host) == nil) {
		return fmt.Errorf("%q: want IP, IP:PORT or :PORT; a name is not looked up", addr)
	}
	return address(&d.Gossip.Advertise)([]string{addr})
}

func checkAddress(addr string) error {
	_, port, err := net.SplitHostPort(addr)
	if err == nil {
		_, err = strconv.ParseUint(port, 10, 16)
	}
	if err != nil {
		return fmt.Errorf("%q: want HOST:PORT or :PORT, port 0 for a free one", addr)
	}
	return nil
}

// adminAddress also accepts a URL. MESHGW_ADMIN is read by the client commands too, and one
// value should work for both.
func (d *draft) adminAddress(values []string) error {
	addr := strings.TrimSuffix(strings.TrimPrefix(values[0], "http://"), "/")
	return address(&d.Listen.Admin)([]string{addr})
}

// automaticNames parses for which names certificates are ordered.
func (d *draft) automaticNames(values []string) error {
	d.Listen.Automatic = nil
	for _, value := range values {
		if address, err := netip.ParseAddr(strings.Trim(value, "[]")); err == nil && address.Zone() == "" {
			d.Listen.Automatic = append(d.Listen.Automatic, address.Unmap().String())
			continue
		}
		name := strings.TrimPrefix(value, "*.")
		if checkName(name, 1, 253) != nil || strings.Contains(name, "_") || strings.Trim(name, ".-") != name {
			return fmt.Errorf("%q: want auto, routes, a host name or an IP address", value)
		}
		d.Listen.Automatic = append(d.Listen.Automatic, value)
	}
	return nil
}

func checkProfile(value string) error {
	if strings.ContainsFunc(value, func(r rune) bool { return r <= ' ' || r > '~' }) {
		return fmt.Errorf("%q: want a name without spaces", value)
	}
	return nil
}

func checkDirectory(value string) error {
	u, err := url.Parse(value)
	isHTTPS := err == nil && u.Scheme == "https"
	if !isHTTPS || u.Host == "" || u.User != nil {
		return errors.New("must be a URL like https://acme.example.com/directory")
	}
	return nil
}

func checkDNS(value string) error {
	if value == "mesh" || value == "cloudflare" {
		return nil
	}
	kind, target, ok := strings.Cut(value, ":")
	isKnown := kind == "exec" || kind == "rfc2136"
	if !ok || target == "" || !isKnown {
		return fmt.Errorf("%q: want mesh, cloudflare, exec:COMMAND or rfc2136:ADDR", value)
	}
	return nil
}

func checkEmail(value string) error {
	user, host, ok := strings.Cut(value, "@")
	hasBothParts := ok && user != "" && host != ""
	if !hasBothParts || strings.ContainsAny(value, " ,:;<>") {
		return fmt.Errorf("%q: want an address like admin@example.com", value)
	}
	return nil
}

func (d *draft) upstreamURLs(values []string) error {
	urls := slices.Clone(values)
	for i, value := range values {
		if strings.HasPrefix(value, "unix:/") {
			continue
		}
		if checkAddress(value) == nil && value[0] != ':' && !strings.ContainsAny(value, "/@") {
			if strings.HasSuffix(value, ":443") {
				const format = "%q: this service may use TLS: write https://%[2]s, or http://%[2]s for cleartext"
				return fmt.Errorf(format, value, value)
			}
			value = "http://" + value
			urls[i] = value
		}
		u, err := url.Parse(value)
		isHTTP := err == nil && (u.Scheme == "http" || u.Scheme == "https")
		if !isHTTP || u.Host == "" || u.User != nil {
			if strings.Contains(value, "@") { // don't quote a password
				return errors.New("must be a URL like http://127.0.0.1:3000, without user:password@")
			}
			return fmt.Errorf("%q: must be a URL like http://127.0.0.1:3000", value)
		}
	}
	d.Upstream = urls
	return nil
}

func (d *draft) seeds(values []string) error {
	var errs []error
	for _, seed := range values {
		host := strings.TrimPrefix(seed, "dnssrv+")
		if strings.Contains(host, ":") && net.ParseIP(host) == nil {
			if err := checkAddress(host); err != nil {
				errs = append(errs, fmt.Errorf("%q: want HOST, HOST:PORT or dnssrv+NAME", seed))
			}
		} else if host == "" || strings.ContainsAny(host, "/@") {
			errs = append(errs, fmt.Errorf("%q: want HOST, HOST:PORT or dnssrv+NAME", seed))
		}
	}
	d.Gossip.Join = values
	return errors.Join(errs...)
}

func networks(field *[]netip.Prefix) func([]string) error {
	return func(values []string) error {
		var (
			errs []error
			all  []netip.Prefix
		)
		for _, v := range values {
			prefix, err := netip.ParsePrefix(v)
			if addr, addrErr := netip.ParseAddr(v); addrErr == nil {
				prefix = netip.PrefixFrom(addr, addr.BitLen())
				err = nil
			}
			if err != nil {
				errs = append(errs, fmt.Errorf("%q: want a network such as 10.0.0.0/8", v))
			}
			all = append(all, prefix.Masked())
		}
		*field = all
		return errors.Join(errs...)
	}
}

func (d *draft) logLevel(values []string) error {
	name := strings.ToLower(values[0])
	if !slices.Contains([]string{"debug", "info", "warn", "error"}, name) {
		return fmt.Errorf("%q: want one of debug, info, warn, error", values[0])
	}
	level, err := zerolog.ParseLevel(name)
	d.Log.Level = level
	return err
}

func (d *draft) accessLog(values []string) error {
	slow := d.Log.Access.Slow
	switch v := values[0]; v {
	case "all":
		d.Log.Access = AccessLog{Slow: slow}
	case "errors":
		d.Log.Access = AccessLog{Slow: slow, ErrorsOnly: true}
	case "off":
		d.Log.Access = AccessLog{Slow: slow, Off: true}
	default:
		ratio, ok := parseShare(v)
		if !ok {
			return fmt.Errorf("%q: want all, errors, off or a ratio from 0 to 1", v)
		}
		d.Log.Access = AccessLog{Slow: slow, ErrorsOnly: ratio == 0, Ratio: ratio}
	}
	return nil
}
