package node

import (
	"crypto/tls"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/dataplane/edgetls"
	"github.com/meshgw/meshgw/internal/files"
	"github.com/meshgw/meshgw/node/table"
	"github.com/meshgw/meshgw/routetable"
)

// tableListeners are the listeners of the route table that this node has open.
type tableListeners struct {
	node    *base
	routes  *table.Routes
	plane   *dataplane.Server
	secrets files.Secrets
	changed func() // called after a listener was opened or closed

	mu     sync.Mutex // held while listeners are opened and closed
	open   map[string]*tableListener
	failed map[string]string // why a listener could not be opened, as logged last
}

type tableListener struct {
	spec         *routetable.Listener
	served       *dataplane.Listener
	certificates *edgetls.Certificates      // nil without TLS
	secure       atomic.Pointer[tls.Config] // for new connections; nil without TLS
}

// listenerRetry is how often this node tries again to open what it could not.
const listenerRetry = 5 * time.Second

// errListenerOfSettings is why a node does not open the listener of a program. The routes that are meant for the listener
// in the settings would be served at the program's port, too.
var errListenerOfSettings = errors.New("a program has written this listener, but the settings of this node have a listener of the same name")

// sync opens and closes listeners so that they are those of the route table for this region. What
// could not be opened is tried again with the next call.
func (l *tableListeners) sync() {
	if l.openAndClose() {
		l.changed()
	}
}

func (l *tableListeners) openAndClose() (changed bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	wanted := map[string]*routetable.Listener{}
	for _, spec := range l.routes.Table().Listeners() {
		switch {
		case spec.Region != "" && spec.Region != l.node.cfg.Node.Region:
		case slices.Contains(l.node.cfg.Listen.Names(), spec.Name) && l.routes.Store().ProgramOf(spec.ID()) != "":
			l.log(l.node.log, spec.Name, errListenerOfSettings)
		default:
			wanted[spec.Name] = spec
		}
	}
	hasNewTLS := false
	for name, open := range l.open {
		if spec := wanted[name]; spec == nil || !samePort(spec, open.spec) {
			l.plane.RemoveListener(open.served)
			delete(l.open, name)
			l.node.log.Info().Str("listener", name).Str("address", open.spec.Address).Msg("listener closed")
			changed = true
		} else if !reflect.DeepEqual(spec.TLS, open.spec.TLS) {
			err := open.setTLS(l, spec)
			l.log(l.node.log, name, err)
			hasNewTLS = hasNewTLS || err == nil
		}
	}
	if hasNewTLS {
		l.plane.RecheckClientCertificates()
	}
	for _, name := range slices.Sorted(maps.Keys(wanted)) {
		if l.open[name] != nil {
			continue
		}
		open, err := l.openTableListener(wanted[name])
		if l.log(l.node.log, name, err); err != nil {
			continue
		}
		l.open[name], changed = open, true
		l.node.log.Info().Str("listener", name).Str("address", open.served.Addr().String()).Msg("listener opened")
	}
	return changed
}

// log logs why a listener could not be opened or changed, once for each reason.
func (l *tableListeners) log(log zerolog.Logger, name string, err error) {
	switch {
	case err == nil:
		delete(l.failed, name)
	case l.failed[name] != err.Error():
		l.failed[name] = err.Error()
		log.Error().Err(err).Str("listener", name).Msg("could not open a listener as the route table has it, will try again")
	}
}

// lacksForListeners returns why this node could not open listeners of a change.
func (l *tableListeners) lacksForListeners(specs []routetable.Listener) (problems []api.Mistake) {
	here := l.addresses()
	for i := range specs {
		spec := &specs[i]
		if spec.Region != "" && spec.Region != l.node.cfg.Node.Region {
			continue
		}
		id := spec.ID().String()
		if _, _, err := l.listenerTLS(spec); err != nil {
			problems = append(problems, api.Mistake{Object: id, Field: "tls", Detail: err.Error()})
		}
		if here[spec.Name] != "" {
			continue // it may move to another port
		}
		ln, err := l.node.env.listen(spec.Address)
		if err != nil {
			problems = append(problems, api.Mistake{Object: id, Field: "address", Detail: err.Error()})
			continue
		}
		_ = ln.Close()
	}
	return problems
}

// samePort reports whether a listener can become another one while it is open.
func samePort(a, b *routetable.Listener) bool {
	return a.Address == b.Address && (a.TLS == nil) == (b.TLS == nil)
}

func (l *tableListeners) openTableListener(spec *routetable.Listener) (*tableListener, error) {
	open := &tableListener{served: &dataplane.Listener{Name: spec.Name}}
	err := open.setTLS(l, spec)
	if err != nil {
		return nil, err
	}
	if spec.TLS != nil {
		open.served.TLS = &tls.Config{MinVersion: tls.VersionTLS12, GetConfigForClient: open.secureFor}
	}
	if open.served.Listener, err = l.node.env.listen(spec.Address); err != nil {
		return nil, fmt.Errorf("listen for %s: %w", spec.Name, err)
	}
	l.plane.AddListener(open.served)
	return open, nil
}

// setTLS has new connections use the certificates of spec. After an error nothing has changed.
func (l *tableListener) setTLS(all *tableListeners, spec *routetable.Listener) error {
	certificates, secure, err := all.listenerTLS(spec)
	if err == nil {
		l.spec, l.certificates = spec, certificates
		l.secure.Store(secure)
	}
	return err
}

// secureFor returns the TLS settings for a new connection.
func (l *tableListener) secureFor(hello *tls.ClientHelloInfo) (*tls.Config, error) {
	secure := l.secure.Load()
	if secure.GetConfigForClient != nil {
		return secure.GetConfigForClient(hello)
	}
	return secure, nil
}

// listenerTLS loads the certificates of a listener; nil if it has none.
func (l *tableListeners) listenerTLS(spec *routetable.Listener) (*edgetls.Certificates, *tls.Config, error) {
	if spec.TLS == nil {
		return nil, nil, nil
	}
	pairs := make([]edgetls.File, len(spec.TLS.Certificates))
	for i, c := range spec.TLS.Certificates {
		pairs[i] = edgetls.File(c)
	}
	byHost := make(map[string]edgetls.File, len(spec.TLS.HostCertificates))
	for host, c := range spec.TLS.HostCertificates {
		byHost[host] = edgetls.File(c)
	}
	certificates, err := edgetls.LoadForHosts(l.readFileOrSecret, pairs, byHost, spec.TLS.CAs())
	if err != nil {
		return nil, nil, err
	}
	secure := certificates.Config()
	secure.Time = l.node.env.now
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

func (l *tableListeners) readFileOrSecret(path string) ([]byte, error) {
	return l.secrets.Read(path, maxCertificate)
}

// reload reads the certificates again. Old ones stay in use where that fails.
func (l *tableListeners) reload() error {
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

// addresses returns where the open listeners are, by name.
func (l *tableListeners) addresses() map[string]string {
	l.mu.Lock()
	defer l.mu.Unlock()
	all := make(map[string]string, len(l.open))
	for name, open := range l.open {
		all[name] = open.served.Addr().String()
	}
	return all
}
