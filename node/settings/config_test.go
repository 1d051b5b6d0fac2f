package settings

import (
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/test/repo"
)

var update = flag.Bool("update", false, "rewrite the pages that are made from the code")

func TestLoadTakesFlagsOverEnvironmentOverFileOverDefaults(t *testing.T) {
	file := write(t, "node: {name: of-file, region: of-file, zone: of-file}\n")
	env := []string{"MESHGW_REGION=of-env", "MESHGW_ZONE=of-env", "MESHGW_NODE=", "OTHER=1"}
	cfg, err := Load(map[string][]string{"zone": {"of-flag"}}, env, file)
	if err != nil {
		t.Fatal(err)
	}
	if want := (Identity{Name: "of-file", Region: "of-env", Zone: "of-flag", Weight: 100}); cfg.Node != want {
		t.Errorf("node = %+v, want %+v", cfg.Node, want)
	}
}

func TestLoadTakesTheFileNamedByTheEnvironment(t *testing.T) {
	cfg, err := Load(nil, []string{"MESHGW_CONFIG=" + write(t, "node: {weight: 7}")}, "")
	if err != nil {
		t.Fatal(err)
	}
	if cfg.Node.Weight != 7 {
		t.Errorf("weight = %d, want 7", cfg.Node.Weight)
	}
}

func TestNamesMayBeInCapitals(t *testing.T) {
	cfg, err := Load(flagsOf("log-format", "JSON"), []string{"MESHGW_LOG_LEVEL=WARN"}, "")
	if err != nil || cfg.Log.Format != "json" || cfg.Log.Level != zerolog.WarnLevel {
		t.Errorf("got %+v, %v", cfg.Log, err)
	}
}

func TestCertificatesMayBeForAddresses(t *testing.T) {
	cfg, err := Load(map[string][]string{"tls": {"203.0.113.7,[2001:DB8::7]", "::ffff:203.0.113.8", "shop.example"}}, nil, "")
	if want := []string{"203.0.113.7", "2001:db8::7", "203.0.113.8", "shop.example"}; err != nil || !slices.Equal(cfg.Listen.Automatic, want) {
		t.Errorf("got %v, %v, want %v", cfg.Listen.Automatic, err, want)
	}
	for flag, value := range map[string]string{"tls": "fe80::1%eth0", "acme-profile": "short lived"} {
		if _, err := Load(flagsOf(flag, value), nil, ""); err == nil {
			t.Errorf("--%s %q is accepted", flag, value)
		}
	}
}

func TestVariablesMayHaveTheQuotesOfAnEnvFile(t *testing.T) {
	cfg, err := Load(nil, []string{`MESHGW_JOIN="10.0.0.1,10.0.0.2"`, "MESHGW_NODE='eu-1'\r", "MESHGW_REGION=eu\r"}, "")
	if err != nil || !slices.Equal(cfg.Gossip.Join, []string{"10.0.0.1", "10.0.0.2"}) || cfg.Node.Name != "eu-1" || cfg.Node.Region != "eu" {
		t.Errorf("got %v %+v, %v", cfg.Gossip.Join, cfg.Node, err)
	}
}

func TestLoadReadsEveryKeyOfTheFile(t *testing.T) {
	got, err := Load(nil, nil, filepath.Join("testdata", "full.yaml"))
	if err != nil {
		t.Fatal(err)
	}
	want := Config{
		Node: Identity{Name: "eu-1", Region: "eu", Zone: "a", Weight: 200},
		Listen: Listen{
			HTTP: ":80", HTTPS: ":443", Mesh: ":7444", Admin: "127.0.0.1:0", DNS: "203.0.113.10:53",
			Certificates: []Certificate{{Cert: "a.pem", Key: "a.key"}, {Cert: "b.pem", Key: "b.key"}},
			ClientCA:     "clients.pem",
			Automatic:    []string{"auto", "www.example.com"},

			HTTP3: true, RedirectToHTTPS: true, RedirectPort: 4443,

			More: []MoreListener{
				{Name: "internal", Address: "127.0.0.1:8081"},
				{Name: "partners", Address: ":9443", TLS: &MoreTLS{Certificates: []Certificate{{Cert: "p.pem", Key: "p.key"}}, ClientCA: "partners.pem"}},
			},
		},
		Gossip: Gossip{
			Bind: "10.0.0.1:7946", Advertise: "192.0.2.1:7946", RPC: "127.0.0.1:7373", RPCAuth: "s3cret",
			Join: []string{"10.0.0.2", "10.0.0.3:7947", "dnssrv+mesh.example.com"}, KeyringFile: "testdata/keyring.json", Profile: "wan", Streams: "prefer",
			InitialKeyringFile: "/keyring/keyring.json",
			ForgetFailedAfter:  30 * time.Minute, ReclaimLimitsAfter: 10 * time.Minute,
			JoinOnly: true,
		},
		DNS: DNS{
			Zone: "gw.example.com", NameServers: []string{"ns1.example.com", "ns2.example.com"}, TTL: 20 * time.Second, RateLimit: 200,
			PublicAddresses: []netip.Addr{netip.MustParseAddr("203.0.113.10"), netip.MustParseAddr("2001:db8::10")},
		},
		Drain:            Drain{AcceptFor: time.Second, FinishIn: time.Minute},
		Tracing:          Tracing{OTLP: "https://otel.example.com:4318", Ratio: 0.5},
		ACME:             ACME{Directory: "https://acme.example.com/directory", CA: "acme-ca.pem", Email: "admin@example.com", Profile: "shortlived", KeyID: "id", MACKey: "bWFj", DNS: "rfc2136:ns.example.com", DNSKeyFile: "tsig.key", DNSWait: 2 * time.Second, NewNames: 1000},
		Requests:         Requests{Records: 5000, Bytes: 8 << 20},
		Log:              Log{Level: zerolog.WarnLevel, Format: "json", Access: AccessLog{Ratio: 0.01, Slow: 250 * time.Millisecond}, AccessFile: "/var/log/meshgw/access.log", AccessFormat: "combined"},
		DataDir:          "/var/lib/meshgw",
		RoutesFile:       "/etc/meshgw/routes.yaml",
		ReadyFile:        "/run/meshgw/ready.json",
		FilesRoots:       []string{"/srv/www"},
		SocketDirs:       []string{"/run/shop", "/run/blog"},
		CacheSize:        256 << 20,
		TrustedProxies:   []netip.Prefix{netip.MustParsePrefix("10.0.0.0/8"), netip.MustParsePrefix("192.0.2.7/32")},
		Envoys:           []netip.Prefix{netip.MustParsePrefix("10.0.1.0/24")},
		ProxyProtocol:    []netip.Prefix{netip.MustParsePrefix("10.0.0.0/8")},
		Forwarded:        Forwarded{Host: "x-forwarded-host", Prefix: "x-forwarded-prefix", Cert: "client-cert"},
		ForwardedHeaders: []string{"x-real-ip"},
		AdminTLS:         AdminTLS{Certificate: Certificate{Cert: "admin.pem", Key: "admin.key"}, ClientCA: "ops.pem"},
		MeshTLS:          MeshTLS{CA: "ca.pem", Cert: "node.pem", Key: "node.key"},
		ShedCPU:          0.7,
		MaxConns:         20000,
		MaxConnsPerIP:    100,
		MaxRequestLine:   16384, MaxHeader: 65536, IdleTimeout: 2 * time.Minute, ProxyIdleTimeout: 10 * time.Minute,
		MaxInflight: 1000, AdminTokensFile: "/etc/meshgw/tokens", AdminNeedsToken: true, AdminTrustLocal: true, AdminNoTLSWarning: true, Insecure: true, AllowChaos: true,

		WatchCertificates: true,

		secretFile: secretFile{"gossip.rpc_auth and acme.key in", "testdata/full.yaml"},
	}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("config = %+v\nwant     %+v", got, want)
	}
}

// The file of the test above shall not fall behind the table.
func TestTheFullFileHasEveryKeyOfTheTable(t *testing.T) {
	data, err := os.ReadFile(filepath.Join("testdata", "full.yaml"))
	if err != nil {
		t.Fatal(err)
	}
	for _, s := range settings() {
		if s.Key == "upstream" || s.Key == "mesh_tls.auto" || s.Key == "mesh_tls.lifetime" { // they exclude routes_file and mesh_tls.cert
			continue
		}
		last := s.Key[strings.LastIndex(s.Key, ".")+1:]
		if !strings.Contains(string(data), last+":") {
			t.Errorf("full.yaml lacks %s", s.Key)
		}
	}
}

func TestEverySettingCanBeGivenByFlagAndEnvironment(t *testing.T) {
	values := map[string]string{
		"weight": "5", "http": ":1", "https": ":1", "admin": "127.0.0.1:1", "mesh": "127.0.0.1:1", "shed-cpu": "0.5", "bind": "127.0.0.1:1", "advertise": "10.0.0.1:1",
		"rpc": "127.0.0.1:1", "keyring": "testdata/keyring.json", "profile": "local", "mesh-streams": "prefer", "insecure": "true", "trusted-proxies": "10.0.0.0/8", "proxy-protocol": "10.0.0.0/8", "forwarded-host": "X-Forwarded-Host", "forwarded-prefix": "x-forwarded-prefix", "forwarded-cert": "client-cert",
		"max-inflight": "9", "max-connections": "99", "max-connections-per-client": "9", "idle-timeout": "9s", "proxy-idle-timeout": "99s", "max-request-line": "9999", "max-header": "99999", "drain": "1s", "drain-finish": "2s", "requests": "99", "requests-bytes": "2000000", "log-level": "debug", "log-format": "console", "access-log": "off", "access-log-slow": "2s", "access-log-format": "combined", "allow-chaos": "true", "admin-require-token": "true", "admin-trust-local": "true", "otlp": "http://h:4318", "trace-ratio": "0.2",
		"http3": "true", "https-redirect": "true", "https-redirect-port": "4443", "watch-certificates": "true",
		"acme-directory": "https://h/directory", "acme-email": "a@h", "acme-dns": "rfc2136:h", "acme-dns-wait": "1s", "acme-new-names": "9", "files-root": "/srv/www", "cache-size": "1GiB",
		"join-only": "true",
		"envoys":    "10.0.0.0/8",

		"forwarded-headers": "x-real-ip", "forget-failed-after": "30m", "reclaim-limits-after": "10m", "admin-no-tls-warning": "true",

		"dns": ":53", "dns-name-servers": "ns.example", "dns-ttl": "5s", "dns-rate-limit": "9", "public-addresses": "192.0.2.1",
	}
	flags, environ := map[string][]string{}, []string{}
	for _, s := range Settings() {
		if s.Flag == "upstream" || s.Flag == "mesh-auto" || s.Flag == "mesh-cert-lifetime" { // they exclude routes and mesh-cert
			continue
		}
		value := values[s.Flag]
		if value == "" {
			value = "x"
		}
		flags[s.Flag] = []string{value}
		environ = append(environ, s.Env()+"="+value)
	}
	byFlag, err := Load(flags, []string{"HOME=/home/ann"}, "")
	if err != nil {
		t.Fatal(err)
	}
	byEnv, err := Load(nil, append(environ, "HOME=/home/ann"), "")
	if err != nil {
		t.Fatal(err)
	}
	if !reflect.DeepEqual(byFlag, byEnv) {
		t.Errorf("by flag %+v\nby environment %+v", byFlag, byEnv)
	}
	for _, field := range zeroFields(reflect.ValueOf(byFlag), "Config") {
		if slices.Contains([]string{"Config.MeshTLS.Auto", "Config.MeshTLS.Lifetime", "Config.MeshTLS.ExternalCA"}, field) {
			continue // see TestAutomaticMeshCertificatesAreInTheDataDirectory
		}
		if field != "Config.Listen.More" && field != "Config.Upstream" && field != "Config.Log.Access.ErrorsOnly" && field != "Config.Log.Access.Ratio" && field != "Config.mistyped" && !strings.HasPrefix(field, "Config.secretFile.") { // off
			t.Errorf("%s: still zero", field)
		}
	}
}

func TestAutomaticMeshCertificatesAreInTheDataDirectory(t *testing.T) {
	const keyring = "data_dir: d\ngossip: {keyring_file: testdata/keyring.json}\n"
	cfg, err := Load(nil, nil, write(t, keyring+"mesh_tls: {auto: true, lifetime: 1h, ca: other.pem}"))
	want := MeshTLS{CA: "d/mesh-ca.pem", Cert: "d/mesh-cert.pem", Key: "d/mesh-key.pem", Auto: true, Lifetime: time.Hour, ExternalCA: "other.pem"}
	if err != nil || cfg.MeshTLS != want || cfg.Listen.Mesh != ":7443" {
		t.Errorf("got %+v at %q, %v; want %+v", cfg.MeshTLS, cfg.Listen.Mesh, err, want)
	}
	for _, file := range []string{"mesh_tls: {auto: true}", keyring + "mesh_tls: {auto: true, cert: a, key: b}", keyring + "mesh_tls: {lifetime: 1h}"} {
		if _, err := Load(nil, nil, write(t, file)); !errors.Is(err, ErrRefused) {
			t.Errorf("%q: got %v, want a refusal", file, err)
		}
	}
}

func zeroFields(v reflect.Value, path string) []string {
	if v.Kind() != reflect.Struct {
		if v.IsZero() && path != "Config.Log.Level" { // zerolog.DebugLevel is 0
			return []string{path}
		}
		return nil
	}
	var all []string
	for i := range v.NumField() {
		all = append(all, zeroFields(v.Field(i), path+"."+v.Type().Field(i).Name)...)
	}
	return all
}

func TestLoadReportsEveryMistakeWithItsPlace(t *testing.T) {
	file := write(t, `node:
  wieght: 5
  weight: heavy
  region: [a, b]
listen: 8080
gossip:
  join: [ok.example.com, "bad:port"]
  keyring_file: {a: b}
nonsense:
  a: 1
  b: 2
log: {level: loud, access: 1.5}
drain: {accept_for: 5}
`)
	flags := map[string][]string{"weight": {"70000"}, "node": {"a b"}, "trusted-proxies": {"10.0.0.0/8,x"}, "surprise": {"1"}, "advertise": {"gw.example.com:7946"}}
	_, err := Load(flags, []string{"MESHGW_DRAIN=soon", "MESHGW_INSECURE=perhaps"}, file)
	if !errors.Is(err, ErrSettings) {
		t.Fatalf("err = %v, want ErrSettings", err)
	}
	want := []string{
		file + `:2:3: unknown key node.wieght, did you mean "weight"?`,
		file + `:3:11: node.weight: "heavy": want an integer from 1 to 65535`,
		file + `:4:11: node.region: want one value, not a list`,
		file + `:5:9: listen: want a section with keys and values`,
		file + `:7:10: gossip.join: "bad:port": want HOST, HOST:PORT or dnssrv+NAME`,
		file + `:8:18: unknown key gossip.keyring_file.a`,
		file + `:9:1: unknown key nonsense`,
		file + `:12:14: log.level: "loud": want one of debug, info, warn, error`,
		file + `:12:28: log.access: "1.5": want all, errors, off or a ratio from 0 to 1`,
		file + `:13:21: drain.accept_for: "5": want a duration such as 500ms, 30s or 5m`,
		`MESHGW_INSECURE: "perhaps": want true or false`,
		`MESHGW_DRAIN: "soon": want a duration such as 500ms, 30s or 5m`,
		`--node: "a b": want 1 to 128 of A-Z a-z 0-9 . _ -`,
		`--weight: "70000": want an integer from 1 to 65535`,
		`--advertise: "gw.example.com:7946": want IP, IP:PORT or :PORT; a name is not looked up`,
		`--trusted-proxies: "x": want a network such as 10.0.0.0/8`,
		`--surprise: unknown flag`,
	}
	if got := strings.Split(err.Error(), "\n"); !slices.Equal(got, want) {
		t.Errorf("got:\n%s\nwant:\n%s", err, strings.Join(want, "\n"))
	}
}

func TestLoadRefusesFilesThatAreNoSettings(t *testing.T) {
	for name, test := range map[string]struct{ file, want string }{
		"syntax":         {"node: {name: a\n", ":1:7: expected , or } for the mapping that begins in line 1"},
		"same key twice": {"node: {name: a}\nnode: {name: b}\n", ":2:1: "},
		"two documents":  {"node: {name: a}\n---\nnode: {name: b}\n", "want one document"},
		"a list":         {"- a\n- b\n", "not a list"},
		"a word":         {"hello\n", ":1:1: settings: want a section with keys and values"},
		"an alias":       {"node: {name: &a x, region: *a}\n", "node.name: want a plain value"},
		"a merge":        {"node: {<<: {name: x}}\n", "unknown key node.<<"},
	} {
		t.Run(name, func(t *testing.T) {
			_, err := Load(nil, nil, write(t, test.file))
			if !errors.Is(err, ErrSettings) || !strings.Contains(err.Error(), test.want) {
				t.Errorf("err = %v, want ErrSettings with %q", err, test.want)
			}
		})
	}
}

func TestLoadTakesFilesThatSayNothing(t *testing.T) {
	for _, file := range []string{"", "# nothing\n", "node:\n", "node:\n  name:\ngossip: {join: []}\n"} {
		if _, err := Load(nil, nil, write(t, file)); err != nil {
			t.Errorf("%q: %v", file, err)
		}
	}
}

func TestLoadRefusesAFileThatIsNotThere(t *testing.T) {
	if _, err := Load(nil, nil, filepath.Join(t.TempDir(), "none.yaml")); !errors.Is(err, ErrSettings) {
		t.Errorf("err = %v, want ErrSettings", err)
	}
}

func TestLoadRefusesWhatWouldBeOpenToStrangers(t *testing.T) {
	keyring := filepath.Join("testdata", "keyring.json")
	for name, test := range map[string]struct {
		flags map[string][]string
		want  string // empty: it starts
	}{
		"nothing given":                {nil, ""},
		"bind off loopback":            {flagsOf("bind", "10.0.0.1:7946"), "--bind: 10.0.0.1:7946 is reachable from other machines"},
		"bind everywhere":              {flagsOf("bind", ":7946"), "--bind: :7946 is reachable from other machines"},
		"bind a name":                  {flagsOf("bind", "example.com:7946"), "--bind: "},
		"bind loopback":                {flagsOf("bind", "[::1]:0"), ""},
		"bind localhost":               {flagsOf("bind", "localhost:0"), ""},
		"bind with keyring":            {flagsOf("bind", "10.0.0.1:7946", "keyring", keyring), ""},
		"bind insecure":                {flagsOf("bind", "10.0.0.1:7946", "insecure", "true"), ""},
		"admin off loopback":           {flagsOf("admin", ":9901"), "--admin: :9901 is reachable from other machines"},
		"admin with tokens":            {flagsOf("admin", ":9901", "admin-tokens", "tokens"), ""},
		"admin insecure":               {flagsOf("admin", ":9901", "insecure", "true"), ""},
		"admin as a URL":               {flagsOf("admin", "http://127.0.0.1:9901/"), ""},
		"rpc off loopback":             {flagsOf("rpc", ":7373"), "--rpc: :7373 is reachable from other machines"},
		"rpc with key":                 {flagsOf("rpc", ":7373", "rpc-auth", "k"), ""},
		"mesh in clear":                {flagsOf("mesh", "127.0.0.1:0"), "--mesh: the mesh link would not be encrypted"},
		"mesh insecure":                {flagsOf("mesh", "127.0.0.1:0", "insecure", "true"), ""},
		"mesh insecure off loopback":   {flagsOf("mesh", ":7443", "insecure", "true"), "--mesh: :7443 is reachable from other machines"},
		"mesh with certificates":       {flagsOf("mesh", ":7443", "mesh-ca", "a", "mesh-cert", "c", "mesh-key", "k"), ""},
		"mesh certificate alone":       {flagsOf("mesh-cert", "c"), "--mesh-cert: an encrypted mesh link needs"},
		"acme: no key for the rpc":     {flagsOf("tls", "auto", "keyring", "testdata/keyring.json"), ""},
		"acme: half an account":        {flagsOf("tls", "auto", "acme-key-id", "id"), "needs both"},
		"acme: a key for a command":    {flagsOf("tls", "auto", "acme-dns", "exec:x", "acme-dns-key", "k"), "set --acme-dns rfc2136"},
		"https without certificate":    {flagsOf("https", ":0"), "--https: HTTPS needs a certificate"},
		"certificate without key":      {flagsOf("tls-cert", "c"), "--tls-cert: certificate c has no key"},
		"key without certificate":      {flagsOf("tls-key", "k"), "--tls-key: key k has no certificate"},
		"keyring that is not there":    {flagsOf("keyring", "none"), "--keyring: read keyring: "},
		"keyring without a key":        {flagsOf("keyring", write(t, "[]")), "holds no key"},
		"keyring of something else":    {flagsOf("keyring", write(t, "hello")), "want a JSON array of base64 keys"},
		"keyring with a key too short": {flagsOf("keyring", write(t, `["c2hvcnQ="]`)), "key 1: want 16, 24 or 32 bytes"},
	} {
		t.Run(name, func(t *testing.T) {
			_, err := Load(test.flags, nil, "")
			if test.want == "" && err != nil {
				t.Errorf("err = %v, want none", err)
			}
			if test.want != "" && (!errors.Is(err, ErrRefused) || !strings.Contains(err.Error(), test.want)) {
				t.Errorf("err = %v, want ErrRefused with %q", err, test.want)
			}
		})
	}
}

func TestLoadNamesThePlaceOfWhatItRefuses(t *testing.T) {
	file := write(t, "gossip:\n  bind: 10.0.0.1:7946\n")
	_, err := Load(nil, []string{"MESHGW_ADMIN=:9901"}, file)
	want := file + ":2:9: gossip.bind: 10.0.0.1:7946 is reachable from other machines, and gossip between machines needs a keyring: set --keyring, or --insecure for unencrypted gossip\n" +
		"MESHGW_ADMIN: :9901 is reachable from other machines, and anyone there could change routes: set --admin-require-token or --admin-tokens, or --insecure to allow it"
	if err == nil || err.Error() != want {
		t.Errorf("err = %v\nwant %s", err, want)
	}
}

func TestFurtherListenersAreChecked(t *testing.T) {
	for text, want := range map[string]string{
		"5":                                     ":2:9: listen.more: want a list of listeners",
		"[{name: a, address: \":1\", prot: x}]": ":2:35: unknown field \"prot\"",
		"[{name: https, address: \":1\"}]":      "name \"https\": taken by another listener",
		"[{name: a b, address: \":1\"}]":        "name \"a b\": want 1 to 64",
		"[{name: a, address: x}]":               "address \"x\": want HOST:PORT",
		"[{name: a, address: \":1\", tls: {}}]": "tls needs certificates",
		"[{name: a, address: \":1\"}, {name: a, address: \":2\"}]":       "name \"a\": taken by another listener",
		"[{name: a, address: \":1\", tls: {certificates: [{cert: c}]}}]": "a certificate needs both cert and key",
	} {
		_, err := Load(nil, nil, write(t, "listen:\n  more: "+text+"\n"))
		if !errors.Is(err, ErrSettings) || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: err = %v, want %q", text, err, want)
		}
	}
}

func TestDefaultsThatFollowOtherSettings(t *testing.T) {
	for name, test := range map[string]struct {
		flags       map[string][]string
		bind, https string
	}{
		"nothing":     {nil, "127.0.0.1:7946", ""},
		"keyring":     {flagsOf("keyring", "testdata/keyring.json"), ":7946", ""},
		"certificate": {flagsOf("tls-cert", "c", "tls-key", "k"), "127.0.0.1:7946", ":8443"},
	} {
		t.Run(name, func(t *testing.T) {
			cfg, err := Load(test.flags, nil, "")
			if err != nil {
				t.Fatal(err)
			}
			if cfg.Gossip.Bind != test.bind || cfg.Listen.HTTPS != test.https {
				t.Errorf("bind %q, https %q; want %q, %q", cfg.Gossip.Bind, cfg.Listen.HTTPS, test.bind, test.https)
			}
		})
	}
}

func TestTheHTTPSAddressMayStandAlone(t *testing.T) {
	cfg, err := Load(flagsOf("tls-cert", "c", "tls-key", "k"), nil, write(t, "listen: {https: \":444\"}\n"))
	if err != nil {
		t.Fatal(err)
	}
	if cfg.Listen.HTTPS != ":444" {
		t.Errorf("https = %q, want :444", cfg.Listen.HTTPS)
	}
}

func TestSecretsAreNeverPrinted(t *testing.T) {
	cfg, err := Load(flagsOf("rpc-auth", "hunter2"), nil, "")
	if err != nil {
		t.Fatal(err)
	}
	asJSON, err := json.Marshal(cfg)
	if err != nil {
		t.Fatal(err)
	}
	for _, text := range []string{fmt.Sprint(cfg), fmt.Sprintf("%+v %#v %s", cfg, cfg, cfg.Gossip.RPCAuth), string(asJSON)} {
		if strings.Contains(text, "hunter2") {
			t.Errorf("printed: %s", text)
		}
	}
}

func TestAMisspeltVariableIsReported(t *testing.T) {
	cfg, err := Load(nil, []string{"MESHGW_TRUSTED_PROXY=10.0.0.1", "MESHGW_TOKEN=a", "MESHGW_NODE=a", "MESHGW_SERVICE_HOST=10.0.0.2", "MESHGW_PORT_8080_TCP_ADDR=10.0.0.2"}, "")
	if err != nil {
		t.Fatal(err)
	}
	const want = `MESHGW_TRUSTED_PROXY is not used, did you mean "MESHGW_TRUSTED_PROXIES"?`
	if all := cfg.Warnings(); all[0] != want || strings.Contains(strings.Join(all[1:], ""), "not used") {
		t.Errorf("got %q", all)
	}
}

func TestWarningsOfAKeyring(t *testing.T) {
	open := write(t, `["MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY="]`)
	if err := os.Chmod(open, 0o644); err != nil {
		t.Fatal(err)
	}
	cfg, err := Load(flagsOf("keyring", open), nil, "")
	if err != nil {
		t.Fatal(err)
	}
	if all := cfg.Warnings(); len(all) != 1 || !strings.Contains(all[0], "mode to 0600") {
		t.Errorf("got the warnings %q, want only that about the file's mode", all)
	}
}

// FuzzSettingsFile holds that no file makes Load panic, and that what it says
// of a file's mistakes has a place in it.
func FuzzSettingsFile(f *testing.F) {
	full, err := os.ReadFile(filepath.Join("testdata", "full.yaml"))
	if err != nil {
		f.Fatal(err)
	}
	f.Add(full)
	f.Add([]byte("node: {wieght: 5}\nlisten: {https: {certificates: [{cert: a}, 5]}}\n"))
	f.Add([]byte("a: &a [*a]\n---\n- |\n  x\n"))
	f.Fuzz(func(t *testing.T, data []byte) {
		d := draft{origin: map[string]string{}}
		d.document("f.yaml", data)
		for _, err := range d.mistakes {
			if !strings.HasPrefix(err.Error(), "f.yaml") {
				t.Errorf("no place: %v", err)
			}
		}
	})
}

func TestTheSettingsPageIsOfThisTable(t *testing.T) {
	page := repo.Path(t, "docs/settings.md")
	want := settingsPage()
	if *update {
		if err := os.WriteFile(page, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	got, err := os.ReadFile(page)
	if err != nil {
		t.Fatal(err)
	}
	if string(got) != want {
		t.Errorf("%s is not of this table: run go test ./node/settings -run SettingsPage -update", page)
	}
}

func settingsPage() string {
	var b strings.Builder
	b.WriteString(strings.ReplaceAll(settingsIntroduction, "'", "`"))
	for _, s := range settings() {
		if title, begins := settingsSections[s.Key]; begins {
			fmt.Fprintf(&b, "\n## %s\n\n| Flag | File key | Default | Description |\n| --- | --- | --- | --- |\n", title)
		}
		writeSetting(&b, s)
	}
	return b.String()
}

// settingsIntroduction has apostrophes in place of backticks, which a raw string cannot contain.
const settingsIntroduction = `# Node settings

Each setting of 'meshgw agent' can be given as a flag, as an environment variable, or as a key in a YAML file. Select the file with '--config' or 'MESHGW_CONFIG'. A flag overrides the environment, and the environment overrides the file. The node reports all unknown keys and invalid values together, each with its location.

The name of a variable is 'MESHGW_' followed by the flag in upper case, with underscores for dashes: '--data-dir' becomes 'MESHGW_DATA_DIR'. To give a list in a flag or a variable, separate the values with commas. You can also repeat the flag.

'meshgw reload' and SIGHUP make a running node read the file again. The settings that are marked **live** take effect immediately. The other settings need a restart, and 'reload' lists them if they have changed. If the file has an error, no setting changes.

An address has the form 'HOST:PORT' or ':PORT', and port 0 selects a free port. In the file, 'listen.https' may also be a plain address instead of a map. Your editor can [complete and check the settings file](route-files.md#editor-support).

<!-- Generated by: go test ./node/settings -run SettingsPage -update -->
`

// settingsSections has the titles of the page's sections, by the key of each section's first setting.
var settingsSections = map[string]string{
	"node.name":           "The node and its files",
	"listen.http":         "HTTP and HTTPS",
	"tls":                 "Automatic certificates",
	"listen.mesh":         "Links between nodes",
	"listen.more":         "Additional listeners",
	"listen.admin":        "Admin API",
	"listen.dns":          "DNS server",
	"gossip.bind":         "Gossip",
	"trusted_proxies":     "Behind a load balancer",
	"limits.max_inflight": "Capacity and shutdown",
	"log.level":           "Logs, traces and tests",
}

// writeSetting writes the row of a setting.
func writeSetting(b *strings.Builder, s Setting) {
	flag := "none"
	if s.Flag != "" {
		flag = "`" + strings.TrimSpace("--"+s.Flag+" "+s.Value) + "`"
	}
	description := strings.ToUpper(s.Help[:1]) + s.Help[1:] + "."
	if s.Live {
		description += " **Live.**"
	}
	for _, cell := range []string{flag, "`" + s.Key + "`", defaultText(s), description} {
		fmt.Fprintf(b, "| %s ", strings.ReplaceAll(cell, "|", `\|`))
	}
	b.WriteString("|\n")
}

func defaultText(s Setting) string {
	switch {
	case s.Default != "":
		return "`" + s.Default + "`"
	case s.Flag != "" && s.Switch():
		return "off"
	}
	return s.Absent
}

func flagsOf(pairs ...string) map[string][]string {
	flags := map[string][]string{}
	for pair := range slices.Chunk(pairs, 2) {
		flags[pair[0]] = append(flags[pair[0]], pair[1])
	}
	return flags
}

func write(t *testing.T, content string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "meshgw.yaml")
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestAnUpstreamStandsForARouteFile(t *testing.T) {
	cfg, err := Load(nil, []string{"MESHGW_UPSTREAM=http://127.0.0.1:3000,https://app.internal/base"}, "")
	if want := []string{"http://127.0.0.1:3000", "https://app.internal/base"}; err != nil || !slices.Equal(cfg.Upstream, want) {
		t.Errorf("got %q, %v", cfg.Upstream, err)
	}
	for _, bad := range []string{"127.0.0.1:443", "ftp://a", "http://", "http://user:password@a"} {
		if _, err := Load(map[string][]string{"upstream": {bad}}, nil, ""); !errors.Is(err, ErrSettings) {
			t.Errorf("%s: got %v", bad, err)
		}
	}
	if _, err := Load(map[string][]string{"upstream": {"http://a"}, "routes": {"routes.yaml"}}, nil, ""); !errors.Is(err, ErrRefused) {
		t.Errorf("with a route file: got %v", err)
	}
}
