package listeners

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"time"

	"github.com/rs/zerolog"
	"golang.org/x/net/netutil"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/dataplane/socket/edgetls"
	"github.com/meshgw/meshgw/internal/state/rotating"
	"github.com/meshgw/meshgw/node/certificates"
	"github.com/meshgw/meshgw/node/keystore"
	"github.com/meshgw/meshgw/node/local"
	"github.com/meshgw/meshgw/node/machine"
	"github.com/meshgw/meshgw/node/settings"
)

// maxAdminConns reserves descriptors for requests, however many clients use the admin port.
const maxAdminConns = 256

// FromSettings holds the listeners that the node's settings ask for. Its fields do not change once the node serves.
type FromSettings struct {
	ForRequests []dataplane.Listener // for clients and for other gateways
	Admin       net.Listener
	// HTTP3 is the UDP side of the listener https. It is nil without --http3.
	HTTP3  *dataplane.HTTP3Listener
	Bound  api.Listen         // the addresses of the open ports
	Passed *machine.Listeners // the sockets that systemd keeps over restarts; nil in a simulated network

	listen func(addr string) (net.Listener, error)
	now    func() time.Time // wall clock
	// proxyProtocol returns the networks that send a PROXY header. A reload can change them.
	proxyProtocol func() []netip.Prefix
	// certificates has the certificates of all listeners, and forClients only those of the listeners for clients.
	certificates []*edgetls.Certificates
	forClients   []*edgetls.Certificates
	// https has the certificates of the listener https. It is nil if that listener is closed.
	https *edgetls.Certificates
	// automatic provides the certificates that no file has. It may be nil.
	automatic edgetls.Automatic
	// tickets are the keys of the clients' TLS session tickets.
	tickets *rotating.Keys
}

// NewFromSettings returns listeners that are not open yet.
func NewFromSettings(self *local.Node, tickets *rotating.Keys) *FromSettings {
	return &FromSettings{
		listen:        self.Listen,
		now:           self.Now,
		proxyProtocol: func() []netip.Prefix { return self.Live.Load().ProxyProtocol },
		tickets:       tickets,
	}
}

// Open opens the ports of the settings. automatic is nil if no name gets a certificate by ACME.
func (l *FromSettings) Open(
	self *local.Node,
	automatic *certificates.Automatic,
	meshTLS *keystore.MeshTLS,
) (err error) {
	cfg := &self.Config
	if automatic != nil {
		l.automatic = automatic
	}
	if err := l.openAdmin(cfg.Listen.Admin, cfg.AdminTLS); err != nil {
		return err
	}
	if err := l.openForClients(cfg.Listen); err != nil {
		return err
	}
	if cfg.Listen.HTTP3 {
		https := slices.IndexFunc(l.ForRequests, func(ln dataplane.Listener) bool { return ln.Name == "https" })
		if l.HTTP3, err = listenHTTP3(self, &l.ForRequests[https]); err != nil {
			return fmt.Errorf("listen for HTTP/3: %w", err)
		}
	}
	if cfg.Listen.Mesh != "" {
		link := dataplane.Listener{Name: "mesh", TLS: meshTLS.LinkServer(), Link: true}
		if l.Bound.Mesh, err = l.open(link, cfg.Listen.Mesh); err != nil {
			return err
		}
	}
	if l.Passed != nil {
		l.store(self.Log)
	}
	return nil
}

// openAdmin opens the listener of the admin API. It uses TLS if there is a certificate.
func (l *FromSettings) openAdmin(addr string, files settings.AdminTLS) (err error) {
	if l.Admin, err = l.listen(addr); err != nil {
		return fmt.Errorf("listen for admin: %w", err)
	}
	l.Bound.Admin = l.Admin.Addr().String()
	l.Admin = netutil.LimitListener(l.Admin, maxAdminConns) // below TLS, because net/http has to see the TLS connection
	l.Admin = optionalProxyListener{Listener: l.Admin, networks: l.proxyProtocol}
	if files.Cert == "" {
		return nil
	}
	_, secure, err := l.loadTLS([]settings.Certificate{files.Certificate}, files.ClientCA, nil)
	if err == nil {
		l.Admin = tls.NewListener(l.Admin, secure)
	}
	return err
}

// openForClients opens the listeners for clients.
func (l *FromSettings) openForClients(cfg settings.Listen) (err error) {
	if l.Bound.HTTP, err = l.openForClient("http", cfg.HTTP, nil, ""); err != nil {
		return err
	}
	if cfg.HTTP3 {
		cfg.HTTPS = withPortForBoth(cfg.HTTPS)
	}
	if cfg.Secure() {
		if l.Bound.HTTPS, err = l.openForClient("https", cfg.HTTPS, cfg.Certificates, cfg.ClientCA); err != nil {
			return err
		}
	}
	for _, more := range cfg.More {
		var files settings.MoreTLS
		if more.TLS != nil {
			files = *more.TLS
		}
		bound, err := l.openForClient(more.Name, more.Address, files.Certificates, files.ClientCA)
		if err != nil {
			return err
		}
		if l.Bound.More == nil {
			l.Bound.More = map[string]string{}
		}
		l.Bound.More[more.Name] = bound
	}
	return nil
}

// openForClient opens a listener for clients. It uses TLS if there are certificates, and always
// for https.
func (l *FromSettings) openForClient(
	name, addr string,
	files []settings.Certificate,
	clientCA string,
) (bound string, err error) {
	var secure *tls.Config
	if len(files) > 0 || name == "https" {
		var certificates *edgetls.Certificates
		if certificates, secure, err = l.loadTLS(files, clientCA, l.automatic); err != nil {
			return "", err
		}
		shareTickets(secure, l.tickets, name)
		l.forClients = append(l.forClients, certificates)
		if name == "https" {
			l.https = certificates
		}
	}
	return l.open(dataplane.Listener{Name: name, TLS: secure}, addr)
}

// HasCertificate reports whether the listener https, which must be open, has a certificate for a host.
func (l *FromSettings) HasCertificate(host string) bool {
	return l.https != nil && l.https.Certificate(host) != nil
}

// HTTPSPort returns the port of the listener https, which must be open.
func (l *FromSettings) HTTPSPort() int {
	addr, _ := netip.ParseAddrPort(l.Bound.HTTPS) // it is the address of a TCP listener
	return int(addr.Port())
}

// open opens a listener for requests.
func (l *FromSettings) open(ln dataplane.Listener, addr string) (bound string, err error) {
	if l.Passed == nil {
		ln.Listener, err = l.listen(addr)
	} else {
		ln.Listener, err = l.Passed.Listen(ln.Name, addr)
	}
	if err != nil {
		return "", fmt.Errorf("listen for %s: %w", ln.Name, err)
	}
	l.ForRequests = append(l.ForRequests, ln)
	return ln.Addr().String(), nil
}

// TakePassed takes the listeners that an earlier process of this node has left to systemd.
func (l *FromSettings) TakePassed(log zerolog.Logger) {
	var err error
	if l.Passed, err = machine.PassedListeners(); err != nil {
		log.Warn().Err(err).Msg("not all listeners of systemd can be used; opening new ones")
	}
}

// store lets systemd keep the listeners for the next process.
func (l *FromSettings) store(log zerolog.Logger) {
	kept, err := l.Passed.Store()
	if err != nil {
		log.Warn().Err(err).Msg("systemd does not keep the listeners, so clients are refused during a restart")
	}
	for i := range l.ForRequests {
		l.ForRequests[i].Kept = kept
	}
}

// loadTLS reads the certificates of a listener and the CA for client certificates, if there
// is one. Node.Reload reads them again.
func (l *FromSettings) loadTLS(
	files []settings.Certificate,
	clientCA string,
	automatic edgetls.Automatic,
) (*edgetls.Certificates, *tls.Config, error) {
	pairs := make([]edgetls.File, len(files))
	for i, f := range files {
		pairs[i] = edgetls.File(f)
	}
	certificates, err := edgetls.New(edgetls.Options{
		Files:     pairs,
		Automatic: automatic,
		ClientCAs: edgetls.ClientCAFile(clientCA),
	})
	if err != nil {
		return nil, nil, err
	}
	l.certificates = append(l.certificates, certificates)
	secure := certificates.Config()
	secure.Time = l.now
	return certificates, secure, nil
}

// Close closes all ports.
func (l *FromSettings) Close() {
	for _, ln := range l.ForRequests {
		_ = ln.Close()
	}
	if l.HTTP3 != nil {
		_ = l.HTTP3.Socket.Close()
	}
	if l.Admin != nil {
		_ = l.Admin.Close()
	}
}

// FilesForClients returns the certificates from files that clients are shown.
func (l *FromSettings) FilesForClients() (all []*x509.Certificate) {
	for _, c := range l.forClients {
		all = append(all, c.Leaves()...)
	}
	return all
}

// Reload reads the certificates again, and returns an error for each listener that keeps its old certificates.
func (l *FromSettings) Reload() (errs []error) {
	for _, certificates := range l.certificates {
		if err := certificates.Reload(); err != nil {
			errs = append(errs, err)
		}
	}
	return errs
}

// TrustProblems returns a message for each listener that rejects clients because it cannot use their CAs.
func (l *FromSettings) TrustProblems() (all []string) {
	for _, certificates := range l.certificates {
		if err := certificates.TrustError(); err != nil {
			all = append(all, err.Error())
		}
	}
	return all
}

// CheckCertificates returns the error with which a listener of the settings would fail to load these files.
func CheckCertificates(files []settings.Certificate, clientCA string) error {
	_, _, err := new(FromSettings).loadTLS(files, clientCA, nil)
	return err
}
