package node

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
	"github.com/meshgw/meshgw/dataplane/edgetls"
	"github.com/meshgw/meshgw/internal/state/rotating"
	"github.com/meshgw/meshgw/node/certificates"
	"github.com/meshgw/meshgw/node/config"
	"github.com/meshgw/meshgw/node/credentials"
	"github.com/meshgw/meshgw/node/machine"
)

// maxAdminConns reserves descriptors for requests, however many clients use the admin port.
const maxAdminConns = 256

// listeners are the open ports of a node, except those of gossip.
type listeners struct {
	listen       func(addr string) (net.Listener, error)
	passed       *machine.Listeners // that systemd keeps over restarts; nil = the network is not a real one
	now          func() time.Time   // wall clock
	forRequests  []dataplane.Listener
	admin        net.Listener
	certificates []*edgetls.Certificates  // of all listeners
	forClients   []*edgetls.Certificates  // of the listeners for clients
	https        *edgetls.Certificates    // of the listener https; nil if it is closed
	http3        *dataplane.HTTP3Listener // of the listener https; nil without --http3
	automatic    edgetls.Automatic        // certificates that no file has; nil = none
	tickets      *rotating.Keys           // of the TLS sessions of clients
	bound        api.Listen
}

// newListeners returns listeners that are not open yet.
func newListeners(self *process, tickets *rotating.Keys) *listeners {
	return &listeners{listen: self.listen, now: self.now, tickets: tickets}
}

// openAll opens the ports of the settings. automatic is nil if no name gets a certificate by ACME.
func (l *listeners) openAll(self *process, automatic *certificates.Automatic, meshTLS *credentials.MeshTLS) (err error) {
	cfg := &self.cfg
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
		https := slices.IndexFunc(l.forRequests, func(ln dataplane.Listener) bool { return ln.Name == "https" })
		if l.http3, err = listenHTTP3(self, &l.forRequests[https]); err != nil {
			return fmt.Errorf("listen for HTTP/3: %w", err)
		}
	}
	if cfg.Listen.Mesh != "" {
		if l.bound.Mesh, err = l.open(dataplane.Listener{Name: "mesh", TLS: meshTLS.LinkServer(), Link: true}, cfg.Listen.Mesh); err != nil {
			return err
		}
	}
	if l.passed != nil {
		l.store(self.log)
	}
	return nil
}

// openAdmin opens the listener of the admin API. It uses TLS if there is a certificate.
func (l *listeners) openAdmin(addr string, files config.AdminTLS) (err error) {
	if l.admin, err = l.listen(addr); err != nil {
		return fmt.Errorf("listen for admin: %w", err)
	}
	l.bound.Admin = l.admin.Addr().String()
	l.admin = netutil.LimitListener(l.admin, maxAdminConns) // below TLS, because net/http has to see the TLS connection
	if files.Cert == "" {
		return nil
	}
	_, secure, err := l.loadTLS([]config.Certificate{files.Certificate}, files.ClientCA, nil)
	if err == nil {
		l.admin = tls.NewListener(l.admin, secure)
	}
	return err
}

// openForClients opens the listeners for clients.
func (l *listeners) openForClients(cfg config.Listen) (err error) {
	if l.bound.HTTP, err = l.openForClient("http", cfg.HTTP, nil, ""); err != nil {
		return err
	}
	if cfg.HTTP3 {
		cfg.HTTPS = withPortForBoth(cfg.HTTPS)
	}
	if cfg.Secure() {
		if l.bound.HTTPS, err = l.openForClient("https", cfg.HTTPS, cfg.Certificates, cfg.ClientCA); err != nil {
			return err
		}
	}
	for _, more := range cfg.More {
		var files config.MoreTLS
		if more.TLS != nil {
			files = *more.TLS
		}
		bound, err := l.openForClient(more.Name, more.Address, files.Certificates, files.ClientCA)
		if err != nil {
			return err
		}
		if l.bound.More == nil {
			l.bound.More = map[string]string{}
		}
		l.bound.More[more.Name] = bound
	}
	return nil
}

// openForClient opens a listener for clients. It uses TLS if there are certificates, and always
// for https.
func (l *listeners) openForClient(name, addr string, files []config.Certificate, clientCA string) (bound string, err error) {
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

// hasCertificate reports whether the listener https, which must be open, has a certificate for a host.
func (l *listeners) hasCertificate(host string) bool { return l.https.Certificate(host) != nil }

// httpsPort returns the port of the listener https, which must be open.
func (l *listeners) httpsPort() int {
	addr, _ := netip.ParseAddrPort(l.bound.HTTPS) // it is the address of a TCP listener
	return int(addr.Port())
}

// open opens a listener for requests.
func (l *listeners) open(ln dataplane.Listener, addr string) (bound string, err error) {
	if l.passed == nil {
		ln.Listener, err = l.listen(addr)
	} else {
		ln.Listener, err = l.passed.Listen(ln.Name, addr)
	}
	if err != nil {
		return "", fmt.Errorf("listen for %s: %w", ln.Name, err)
	}
	l.forRequests = append(l.forRequests, ln)
	return ln.Addr().String(), nil
}

// takePassed takes the listeners that an earlier process of this node has left to systemd.
func (l *listeners) takePassed(log zerolog.Logger) {
	var err error
	if l.passed, err = machine.PassedListeners(); err != nil {
		log.Warn().Err(err).Msg("not all listeners of systemd can be used; opening new ones")
	}
}

// store lets systemd keep the listeners for the next process.
func (l *listeners) store(log zerolog.Logger) {
	kept, err := l.passed.Store()
	if err != nil {
		log.Warn().Err(err).Msg("systemd does not keep the listeners, so clients are refused during a restart")
	}
	for i := range l.forRequests {
		l.forRequests[i].Kept = kept
	}
}

// loadTLS reads the certificates of a listener and the CA for client certificates, if there
// is one. Node.Reload reads them again.
func (l *listeners) loadTLS(files []config.Certificate, clientCA string, automatic edgetls.Automatic) (*edgetls.Certificates, *tls.Config, error) {
	pairs := make([]edgetls.File, len(files))
	for i, f := range files {
		pairs[i] = edgetls.File(f)
	}
	certificates, err := edgetls.LoadWith(pairs, clientCA, automatic)
	if err != nil {
		return nil, nil, err
	}
	l.certificates = append(l.certificates, certificates)
	secure := certificates.Config()
	secure.Time = l.now
	return certificates, secure, nil
}

// close closes all ports.
func (l *listeners) close() {
	for _, ln := range l.forRequests {
		_ = ln.Close()
	}
	if l.http3 != nil {
		_ = l.http3.Socket.Close()
	}
	if l.admin != nil {
		_ = l.admin.Close()
	}
}

// filesForClients returns the certificates from files that clients are shown.
func (l *listeners) filesForClients() (all []*x509.Certificate) {
	for _, c := range l.forClients {
		all = append(all, c.Leaves()...)
	}
	return all
}

// reload reads the certificates again, and returns an error for each listener that keeps its old certificates.
func (l *listeners) reload() (errs []error) {
	for _, certificates := range l.certificates {
		if err := certificates.Reload(); err != nil {
			errs = append(errs, err)
		}
	}
	return errs
}

// CheckCertificates returns the error with which a listener of the settings would fail to load these files.
func CheckCertificates(files []config.Certificate, clientCA string) error {
	_, _, err := new(listeners).loadTLS(files, clientCA, nil)
	return err
}
