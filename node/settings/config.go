package settings

import (
	"cmp"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/rs/zerolog"
)

// Config holds the settings of a node, complete and checked. Load returns one; the zero value
// is not usable.
type Config struct {
	Node   Identity
	Listen Listen
	Gossip Gossip
	Drain  Drain
	Log    Log
	ACME   ACME
	DNS    DNS

	Requests Requests
	Tracing  Tracing

	DataDir         string         // created if it does not exist
	RoutesFile      string         // empty for none
	Upstream        []string       // URLs of a service that gets all requests, instead of a route file
	ReadyFile       string         // empty for none; receives the addresses once the node serves
	AdminTokensFile string         // empty for none
	AdminNeedsToken bool           // the admin API requires a token even without AdminTokensFile
	AdminTrustLocal bool           // programs on this machine need no token for the admin API
	AdminTLS        AdminTLS       // zero = no TLS
	TrustedProxies  []netip.Prefix // networks whose forwarding headers are accepted
	Envoys          []netip.Prefix // networks of the Envoys that meshgw-xds configures
	Forwarded       Forwarded      // further header fields accepted from trusted proxies
	ProxyProtocol   []netip.Prefix // networks whose connections begin with a PROXY header
	MaxInflight     int            // requests served at once; 0 leaves the limit to the memory budget
	MaxConns        int            // client connections
	MaxConnsPerIP   int            // client connections of one address; 0 = no limit
	MaxRequestLine  int            // bytes of a request's path and query
	MaxHeader       int            // bytes of a request's header

	ForwardedHeaders []string // lower-case names of the headers that endpoints get only from trusted proxies

	FilesRoots []string // absolute paths of the directories whose files routes may serve
	SocketDirs []string // absolute paths of the directories with the unix sockets that routes may reach
	CacheSize  int64    // bytes of memory for the responses of routes with a cache

	// IdleTimeout applies to the connections of clients, and ProxyIdleTimeout to those of trusted proxies.
	IdleTimeout, ProxyIdleTimeout time.Duration

	ShedCPU    float64 // CPU share above which requests are rejected; 0 = never
	MeshTLS    MeshTLS // for the mesh link; zero = no TLS
	Insecure   bool    // unencrypted and open ports are allowed on all interfaces
	AllowChaos bool    // the admin API may inject faults

	mistyped   []string // warnings about environment variables
	secretFile secretFile

	// AdminNoTLSWarning turns off the warning that tokens reach the admin port unencrypted.
	AdminNoTLSWarning bool

	// WatchCertificates makes the node reload the certificate files of its settings when they change.
	WatchCertificates bool
}

// Forwarded names the header fields, in lower case, in which trusted proxies describe the
// client's request. Empty fields are not used.
type Forwarded struct {
	Host   string // host that the client requested
	Prefix string // path prefix that a proxy has removed
	Cert   string // certificate of the client
}

// Identity describes a node to the mesh.
type Identity struct {
	Name   string // 1 to 128 of A-Z a-z 0-9 . _ -
	Region string // 1 to 64 of the same
	Zone   string // up to 64 of the same
	Weight int    // relative capacity, 1..65535
}

// Listen holds listening addresses as host:port, port 0 for a free one.
type Listen struct {
	HTTP         string
	HTTPS        string // empty = closed
	Mesh         string // for other gateways; empty = closed
	Admin        string
	DNS          string        // for DNS queries; empty unless the node is a name server
	Certificates []Certificate // for HTTPS; the first is for clients that send no host name
	ClientCA     string        // CA of client certificates for HTTPS; empty = none are requested
	Automatic    []string      // names that get certificates by ACME: auto, routes or host names; empty = none
	More         []MoreListener

	HTTP3           bool // the port of HTTPS is open for UDP too
	RedirectToHTTPS bool // requests to HTTP are redirected if their host has a certificate
	// RedirectPort is the port to which that redirect leads. Zero means 443 for clients of port 80, and the HTTPS
	// port for other clients.
	RedirectPort int
}

// Secure reports whether the HTTPS listener has or gets certificates.
func (l *Listen) Secure() bool { return len(l.Certificates) > 0 || len(l.Automatic) > 0 }

// Names returns the names of the listeners for clients.
func (l *Listen) Names() []string {
	all := []string{"http"}
	if l.Secure() {
		all = append(all, "https")
	}
	for _, more := range l.More {
		all = append(all, more.Name)
	}
	return all
}

// AsksClients reports whether a listener requests client certificates.
func (l *Listen) AsksClients() bool {
	hasClientCA := func(m MoreListener) bool { return m.TLS != nil && m.TLS.ClientCA != "" }
	return l.ClientCA != "" || slices.ContainsFunc(l.More, hasClientCA)
}

// Certificate names the PEM files of a certificate chain and its key.
type Certificate struct {
	Cert string
	Key  string
}

// ACME describes the authority that issues certificates for Listen.Automatic.
type ACME struct {
	Directory string // URL
	CA        string // PEM file with the CAs that verify Directory; empty = those of the system
	Email     string // empty for none
	// Profile is the certificate profile to request. If it is empty, the CA chooses.
	Profile string
	// DNS says how the records for challenges are made: mesh, cloudflare, exec:COMMAND or rfc2136:ADDR. If it is
	// empty, the DNS-01 challenge is not used.
	DNS        string
	DNSKeyFile string // API token for cloudflare, or TSIG key for rfc2136; empty for none
	// DNSWait is how long a new record takes to reach all name servers.
	DNSWait time.Duration
	KeyID   string // external account binding; empty for none
	// MACKey is the HMAC key that belongs to KeyID, in base64url.
	MACKey   Secret
	NewNames int // orders for new names on demand in three hours; zero means no limit
}

// MeshTLS names the PEM files that secure the mesh link: the CA of the mesh, and the
// certificate and key of this node. Either all are set or none.
type MeshTLS struct {
	CA, Cert, Key string

	// Auto means that the node renews its own certificate. The three files are then in the data directory.
	Auto       bool
	Lifetime   time.Duration // how long an automatic certificate is valid; zero without Auto
	ExternalCA string        // with Auto, a file with further CAs to trust; may be empty
}

// AdminTLS names the PEM files that secure the admin listener.
type AdminTLS struct {
	Certificate
	ClientCA string // CA of client certificates; empty = none are requested
}

// Gossip holds the addresses, seeds and keys of gossip.
type Gossip struct {
	Bind        string   // host:port, for TCP and UDP
	Streams     string   // require or prefer: whether streams need certificates if the mesh has them
	Advertise   string   // host:port sent to peers; empty = detected, port 0 = the bound one
	RPC         string   // host:port of Serf's RPC
	RPCAuth     Secret   // empty for none
	Join        []string // seeds: host, host:port or dnssrv+NAME
	JoinOnly    bool     // a node without data waits for its mesh, and never founds one
	KeyringFile string   // if empty, gossip uses the key in Home
	Profile     string   // timing of Serf: local, lan or wan

	// ForgetFailedAfter is how long a failed member stays in the member list. Zero means 72 hours.
	ForgetFailedAfter time.Duration

	// ReclaimLimitsAfter is how long a failed member keeps its share of each limit. Zero means a minute.
	ReclaimLimitsAfter time.Duration

	// InitialKeyringFile is copied to KeyringFile if that file is missing or empty. It may be empty.
	InitialKeyringFile string

	// Home is the directory with the account's gossip key, from the variable HOME. It may be empty.
	Home string
}

// Drain holds the times for stopping a node.
type Drain struct {
	AcceptFor time.Duration // how long to accept requests after readiness fails
	FinishIn  time.Duration // then, how long requests in flight may take
}

// Log describes what is logged, where, and in which format.
type Log struct {
	Level  zerolog.Level
	Format string // json or console; empty = console on a terminal, else json
	Access AccessLog

	AccessFile   string // file of the access log; if empty, requests are logged to standard error
	AccessFormat string // json or combined; if empty, json
}

// AccessLog selects the requests that are logged. The zero value logs all.
type AccessLog struct {
	Off        bool          // logs none
	ErrorsOnly bool          // logs failed requests only
	Ratio      float64       // share of successful requests to log; 0 = all
	Slow       time.Duration // duration from which a request is slow: it is always logged, and remembered longer
}

// Requests limits the records of recent requests. A quarter is reserved for failed and slow
// ones.
type Requests struct {
	Records int // 0 = telemetry.DefaultRecords
	Bytes   int // 0 = telemetry.DefaultBytes
}

// Tracing describes where traces are sent.
type Tracing struct {
	OTLP  string  // URL of a collector; empty = none
	Ratio float64 // share of new traces that are sampled
}

// Secret is a text that is never printed.
type Secret string

// String returns "(set)" or an empty string.
func (s Secret) String() string {
	if s == "" {
		return ""
	}
	return "(set)"
}

// GoString hides the secret from %#v too.
func (s Secret) GoString() string { return fmt.Sprintf("%q", s.String()) }

// MarshalText hides the secret in JSON and in logs.
func (s Secret) MarshalText() ([]byte, error) { return []byte(s.String()), nil }

var (
	// ErrSettings marks invalid settings, a usage error. The error that wraps it lists all of
	// them with their places, one a line.
	ErrSettings = errors.New("bad settings")

	// ErrRefused marks valid settings that a node refuses to start with. The error that wraps
	// it lists all reasons, one a line.
	ErrRefused = errors.New("refused to start")
)

// Load makes the Config of a node from flags (values by flag name, as given)
// over environ (as os.Environ has it) over the YAML file named configFile, or
// by MESHGW_CONFIG where that is empty, over the membership that meshgw init or
// meshgw join has recorded in the data directory, over the defaults of Settings.
//
// It reads the file strictly and reports all errors at once: the error wraps
// ErrSettings or ErrRefused. It reads the keyring, to refuse an unusable one.
func Load(flags map[string][]string, environ []string, configFile string) (Config, error) {
	d, err := load(flags, environ, configFile)
	return d.Config, err
}

// load is Load for those who also have to know what the file has. After an error the draft is empty.
func load(flags map[string][]string, environ []string, configFile string) (draft, error) {
	d := draft{origin: map[string]string{}}
	d.defaults()
	env := environment(environ)
	configFile = cmp.Or(configFile, env[envPrefix+"CONFIG"], memberSettingsFile(flags, env))
	if configFile != "" {
		d.given = d.file(configFile)
		d.findSecrets(configFile)
	}
	d.environ(env)
	d.mistyped = mistypedVariables(env)
	d.flags(flags)
	d.Gossip.Home = homeIn(environ)
	d.findDataDir(configFile, environ)
	d.applyMembership()
	d.hostname()
	if len(d.mistakes) > 0 {
		return draft{}, &settingsError{kind: ErrSettings, all: errors.Join(append(d.mistakes, d.refusals...)...)}
	}
	d.resolve()
	if err := errors.Join(d.refusals...); err != nil {
		return draft{}, &settingsError{kind: ErrRefused, all: err}
	}
	return d, nil
}

// homeIn returns the value of HOME in an environment, or "".
func homeIn(environ []string) string {
	for _, pair := range environ {
		if home, ok := strings.CutPrefix(pair, "HOME="); ok {
			return home
		}
	}
	return ""
}

// settingsError prints only its causes, which already name their places.
type settingsError struct {
	kind error
	all  error
}

func (e *settingsError) Error() string   { return e.all.Error() }
func (e *settingsError) Unwrap() []error { return []error{e.kind, e.all} }

// draft is a Config that is being built.
type draft struct {
	Config
	pair     Certificate         // set by flag or environment; replaces the certificates of the file
	origin   map[string]string   // where the value of a flag came from; missing for defaults
	given    map[string][]string // values in the file, by key
	mistakes []error
	refusals []error
}

func (d *draft) defaults() {
	for _, s := range d.settings() {
		if s.Default == "" || s.set == nil {
			continue
		}
		if err := s.set(s.split(s.Default)); err != nil {
			panic("default of " + s.Flag + ": " + err.Error()) // a test loads all defaults
		}
	}
}

func (d *draft) environ(env map[string]string) {
	for _, s := range d.settings() {
		if value := env[s.Env()]; value != "" && s.Flag != "" {
			d.put(s, s.Env(), s.split(value))
		}
	}
}

func (d *draft) flags(flags map[string][]string) {
	known := map[string]bool{}
	for _, s := range d.settings() {
		known[s.Flag] = true
		values, given := flags[s.Flag]
		if !given {
			continue
		}
		var all []string
		for _, v := range values {
			all = append(all, s.split(v)...)
		}
		d.put(s, "--"+s.Flag, all)
	}
	for name := range flags {
		if !known[name] {
			d.mistake("--"+name, errors.New("unknown flag"))
		}
	}
}

// put sets s to values, or records an error with the place that they come from.
func (d *draft) put(s Setting, place string, values []string) {
	if len(values) == 0 {
		values = []string{""}
	}
	if !s.Many {
		values = values[len(values)-1:]
	}
	if err := s.set(values); err != nil {
		d.mistake(place, err)
		return
	}
	d.origin[s.Flag] = place
}

func (d *draft) hostname() {
	if d.Node.Name != "" {
		return
	}
	name, err := os.Hostname()
	if err == nil {
		err = checkName(name, 1, maxNodeName)
	}
	if err != nil {
		d.mistake("--node", fmt.Errorf("use the host name: %w", err))
		return
	}
	d.Node.Name = name
}

func (d *draft) mistake(place string, err error) {
	d.mistakes = append(d.mistakes, fmt.Errorf("%s: %w", place, err))
}

func (d *draft) refuse(place, format string, args ...any) {
	d.refusals = append(d.refusals, fmt.Errorf("%s: %w", place, fmt.Errorf(format, args...)))
}
