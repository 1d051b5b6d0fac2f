package listeners

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/dataplane/socket/edgetls"
	"github.com/meshgw/meshgw/internal/files"
	"github.com/meshgw/meshgw/internal/loop"
	"github.com/meshgw/meshgw/internal/state/rotating"
	"github.com/meshgw/meshgw/node/local"
	"github.com/meshgw/meshgw/node/routes"
	"github.com/meshgw/meshgw/routetable"
)

// FromTable holds the listeners of the route table that this node has open.
type FromTable struct {
	self    *local.Node
	routes  *routes.Routes
	ports   *FromSettings // the listeners that the settings ask for
	plane   *dataplane.Server
	secrets files.Secrets
	tickets *rotating.Keys
	changed func() // called after a listener was opened or closed

	mu     sync.Mutex // held while listeners are opened and closed
	open   map[string]*tableListener
	failed map[string]listenerFailure // the listeners that are not open as the table has them
}

// listenerFailure is why a listener could not be opened or changed.
type listenerFailure struct {
	reason   string
	isInUse  bool                 // another socket has the address
	handOver *routetable.Listener // set if it failed to take over a port from another listener of this node
	at       time.Time            // when the takeover was attempted
}

type tableListener struct {
	spec         *routetable.Listener
	served       *dataplane.Listener
	certificates *edgetls.Certificates      // nil without TLS
	secure       atomic.Pointer[tls.Config] // for new connections; nil without TLS
	http3        *dataplane.HTTP3Listener   // nil unless the UDP port is open
	http3Failure string                     // why the UDP port could not be opened
}

// listenerRetry is how often this node tries again to open what it could not.
const listenerRetry = 5 * time.Second

// errListenerOfSettings is why a node does not open the listener of a program. The routes that are meant for the listener
// in the settings would be served at the program's port, too.
var errListenerOfSettings = errors.New(
	"a controller created this listener, but the settings of this node have a listener of the same name",
)

var errNoAutoCertificates = errors.New(
	"tls.auto needs certificates in the settings of this node: start it with --tls, or with --tls-cert and --tls-key",
)

// NewFromTable returns listeners that Start opens. A listener with tls.auto shares the certificates of ports.
func NewFromTable(
	self *local.Node,
	routes *routes.Routes,
	ports *FromSettings,
	secrets files.Secrets,
	tickets *rotating.Keys,
) *FromTable {
	return &FromTable{
		self:    self,
		routes:  routes,
		ports:   ports,
		secrets: secrets,
		tickets: tickets,
		open:    map[string]*tableListener{},
		failed:  map[string]listenerFailure{},
	}
}

// Start opens the listeners of the current table. From now on, changed is called after a listener has opened or closed.
func (l *FromTable) Start(plane *dataplane.Server, changed func()) {
	l.plane = plane
	l.changed = changed
	l.openAndClose()
}

// Run tries again to open the listeners that could not be opened, until ctx ends.
func (l *FromTable) Run(ctx context.Context) {
	loop.Every(ctx, listenerRetry, func(time.Time) { l.Sync() })
}

// Sync opens and closes listeners so that they are those of the route table for this region. What
// could not be opened is tried again with the next call.
func (l *FromTable) Sync() {
	if l.openAndClose() {
		l.changed()
	}
}

func (l *FromTable) openAndClose() (changed bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	wanted := l.wanted()
	hasNewTLS := false
	for name, open := range l.open {
		switch spec := wanted[name]; {
		case spec == nil || !sameProtocol(spec, open.spec):
		case reflect.DeepEqual(spec.TLS, open.spec.TLS):
			if samePort(spec, open.spec) {
				l.record(name, nil)
			}
		// This case includes a listener that moves, because its old port may have to stay open.
		default:
			atOldPort := *spec
			atOldPort.Address = open.spec.Address
			err := open.setTLS(l, &atOldPort)
			l.record(name, err)
			hasNewTLS = hasNewTLS || err == nil
		}
	}
	if hasNewTLS {
		l.plane.RecheckClientCertificates()
	}
	changed = l.openWanted(wanted)
	for name, open := range l.open {
		if wanted[name] == nil {
			l.close(open)
			changed = true
		} else {
			l.syncHTTP3(open, wanted[name].HTTP3)
		}
	}
	return changed
}

// wanted returns the listeners of the table that this node has to open, and forgets the failures of other listeners.
func (l *FromTable) wanted() map[string]*routetable.Listener {
	wanted := map[string]*routetable.Listener{}
	isHere := map[string]bool{}
	for _, spec := range l.routes.Table().Listeners() {
		if spec.Region != "" && spec.Region != l.self.Config.Node.Region {
			continue
		}
		isHere[spec.Name] = true
		isInSettings := slices.Contains(l.self.Config.Listen.Names(), spec.Name)
		if isInSettings && l.routes.Store().ProgramOf(spec.ID()) != "" {
			l.record(spec.Name, errListenerOfSettings)
		} else {
			wanted[spec.Name] = spec
		}
	}
	maps.DeleteFunc(l.failed, func(name string, _ listenerFailure) bool { return !isHere[name] })
	return wanted
}

// record keeps why a listener could not be opened or changed, and logs each new reason. A nil error clears it.
func (l *FromTable) record(name string, err error) {
	switch {
	case err == nil:
		delete(l.failed, name)
	case l.failed[name].reason != err.Error():
		l.failed[name] = listenerFailure{reason: err.Error(), isInUse: errors.Is(err, syscall.EADDRINUSE)}
		l.self.Log.Error().
			Err(err).
			Str("listener", name).
			Msg("could not open a listener as the route table has it, will try again")
	}
}

// Pending returns the listeners that are not open as the table has them.
func (l *FromTable) Pending() (all []api.Pending) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, name := range slices.Sorted(maps.Keys(l.failed)) {
		reason := l.failed[name].reason
		if open := l.open[name]; open != nil {
			reason += "; it is still open at " + open.spec.Address + " with its previous settings"
		}
		code := api.PendingNotOpen
		if l.failed[name].isInUse {
			code = api.PendingAddressInUse
		}
		all = append(all, api.Pending{Kind: routetable.KindListener, Name: name, Reason: reason, Code: code})
	}
	return all
}

// samePort reports whether a listener can change from a to b while it is open. An option that listen applies must be
// compared here or in sameProtocol, so that a change of the option opens the port again.
func samePort(a, b *routetable.Listener) bool {
	return a.Address == b.Address && sameProtocol(a, b)
}

func sameProtocol(a, b *routetable.Listener) bool {
	return (a.TLS == nil) == (b.TLS == nil) && a.IsTCP() == b.IsTCP()
}

// prepare loads the certificates of a listener, which listen can then open.
func (l *FromTable) prepare(spec *routetable.Listener) (*tableListener, error) {
	next := new(tableListener)
	return next, next.setTLS(l, spec)
}

// listen opens the port of next, and then closes the port that a listener of this name had before.
func (l *FromTable) listen(next *tableListener) error {
	name := next.spec.Name
	ln, err := l.self.Listen(next.spec.Address)
	if err != nil {
		return err
	}
	next.served = &dataplane.Listener{Name: name, Listener: ln, TCP: next.spec.IsTCP()}
	if next.spec.TLS != nil {
		next.served.TLS = &tls.Config{MinVersion: tls.VersionTLS12, GetConfigForClient: next.secureFor}
	}
	l.plane.AddListener(next.served)
	l.self.Log.Info().Str("listener", name).Str("address", ln.Addr().String()).Msg("listener opened")
	if old := l.open[name]; old != nil {
		l.close(old)
	}
	l.open[name] = next
	return nil
}

// close closes the port of an open listener. Its requests in progress continue.
func (l *FromTable) close(open *tableListener) {
	l.plane.RemoveListener(open.served)
	l.closeHTTP3(open)
	delete(l.open, open.spec.Name)
	l.self.Log.Info().Str("listener", open.spec.Name).Str("address", open.spec.Address).Msg("listener closed")
}

// setTLS has new connections use the certificates of spec. After an error nothing has changed.
func (l *tableListener) setTLS(all *FromTable, spec *routetable.Listener) error {
	certificates, secure, err := all.listenerTLS(spec)
	if err == nil {
		l.spec = spec
		l.certificates = certificates
		l.secure.Store(secure)
	}
	return err
}

// secureFor returns the TLS settings for a new connection.
func (l *tableListener) secureFor(hello *tls.ClientHelloInfo) (*tls.Config, error) {
	secure := l.secure.Load()
	if secure.GetConfigForClient == nil {
		return secure, nil
	}
	own, err := secure.GetConfigForClient(hello)
	return cmp.Or(own, secure), err
}

// listenerTLS loads the certificates of a listener; nil if it has none.
func (l *FromTable) listenerTLS(spec *routetable.Listener) (*edgetls.Certificates, *tls.Config, error) {
	if spec.TLS == nil {
		return nil, nil, nil
	}
	pairs := make([]edgetls.File, len(spec.TLS.Certificates))
	for i, c := range spec.TLS.Certificates {
		pairs[i] = edgetls.File(c)
	}
	byHost := make(map[string][]edgetls.File, len(spec.TLS.HostCertificates))
	for host, all := range spec.TLS.HostCertificates {
		for _, c := range all {
			byHost[host] = append(byHost[host], edgetls.File(c))
		}
	}
	var shared *edgetls.Certificates
	if spec.TLS.Auto {
		shared = l.ports.https
		if shared == nil {
			return nil, nil, errNoAutoCertificates
		}
	}
	certificates, err := edgetls.New(edgetls.Options{
		Files:     pairs,
		HostFiles: byHost,
		Shared:    shared,
		ClientCAs: spec.TLS.CAs(),
		Read:      l.readFileOrSecret,
	})
	if err != nil {
		return nil, nil, err
	}
	secure := certificates.Config()
	secure.Time = l.self.Now
	shareTickets(secure, l.tickets, spec.Name)
	if spec.IsTCP() {
		secure.NextProtos = spec.TLS.ALPN
	}
	switch {
	case spec.TLS.ClientCertRequired:
		secure.ClientAuth = tls.RequireAndVerifyClientCert
	case spec.TLS.AnyClientCert:
		secure.ClientAuth = tls.RequestClientCert
	}
	return certificates, secure, nil
}

// maxCertificate is the largest size of a certificate file, in bytes.
const maxCertificate = 4 << 20

func (l *FromTable) readFileOrSecret(path string) ([]byte, error) {
	return l.secrets.Read(path, maxCertificate)
}

// Reload reads the certificates again. Old ones stay in use where that fails.
func (l *FromTable) Reload() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	var errs []error
	for _, open := range l.open {
		if open.certificates != nil {
			errs = append(errs, open.certificates.Reload())
		}
	}
	return errors.Join(errs...)
}

// TrustProblems returns a sorted message for each listener that rejects clients because it cannot use their CAs or
// revocation lists.
func (l *FromTable) TrustProblems() (all []string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for name, open := range l.open {
		if open.certificates == nil {
			continue
		}
		if err := open.certificates.TrustError(); err != nil {
			all = append(all, fmt.Sprintf("listener %s: %v", name, err))
		}
	}
	slices.Sort(all)
	return all
}

// addresses returns where the open listeners are, by name.
func (l *FromTable) addresses() map[string]string {
	l.mu.Lock()
	defer l.mu.Unlock()
	all := make(map[string]string, len(l.open))
	for name, open := range l.open {
		all[name] = open.served.Addr().String()
	}
	return all
}

// CertificatesByListener returns the certificates from files, by the name of their open listener in the route table. The
// certificates in the node's settings have the empty name.
func (l *FromTable) CertificatesByListener() map[string][]*x509.Certificate {
	all := map[string][]*x509.Certificate{}
	for _, certificates := range l.ports.certificates {
		all[""] = append(all[""], certificates.Leaves()...)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for name, open := range l.open {
		if open.certificates != nil {
			all[name] = open.certificates.Leaves()
		}
	}
	return all
}

// WhyClosed returns why a listener that this node should have is not open, or "" if all are open.
func (l *FromTable) WhyClosed() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, name := range slices.Sorted(maps.Keys(l.failed)) {
		if why := l.failed[name].reason; l.open[name] == nil && why != errListenerOfSettings.Error() {
			return fmt.Sprintf("listener %s is not open: %s", name, why)
		}
	}
	return ""
}

// Certificates returns the certificates from files, for the listeners of the route table and of the settings.
func (l *FromTable) Certificates() []*x509.Certificate {
	leaves := slices.Concat(slices.Collect(maps.Values(l.CertificatesByListener()))...)
	slices.SortFunc(leaves, func(a, b *x509.Certificate) int { return slices.Compare(a.Signature, b.Signature) })
	return slices.CompactFunc(leaves, (*x509.Certificate).Equal) // several listeners may have the same certificate
}
