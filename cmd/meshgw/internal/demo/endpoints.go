package demo

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"time"
)

// What the route file says of the demo.
const (
	upstreamName = "hello"
	healthPath   = "/healthz"
	tenantHeader = "x-tenant"
	floodTenant  = "acme"
	floodLimit   = 50  // requests/s
	floodRate    = 300 // requests/s, far more
)

// triedAgain is how long nodes leave a dead endpoint alone, and about how long it takes until
// they use it again. The default is meant for longer outages.
const triedAgain = 5 * time.Second

// workTime is how long an endpoint takes for a response, as real ones take some time.
const workTime = 5 * time.Millisecond

// endpoint is an HTTP service behind the mesh. It can die and come back.
type endpoint struct {
	name, region, address string
	server                *http.Server // nil while it is dead
	isBroken              atomic.Bool  // the endpoint answers 500, except to health checks

	worker atomic.Pointer[worker] // if nil, the capacity is unlimited
}

// startEndpoints starts two endpoints for each region.
func startEndpoints() ([]*endpoint, error) {
	var all []*endpoint
	for _, region := range regions() {
		for i := range 2 {
			e := &endpoint{name: fmt.Sprintf("hello-%s-%d", region, i+1), region: region}
			if err := e.startAnywhere(); err != nil {
				killAll(all)
				return nil, err
			}
			all = append(all, e)
		}
	}
	return all, nil
}

// startAnywhere starts the endpoint at a port that no system gives to outgoing
// connections. So the port is still free when the endpoint comes back.
func (e *endpoint) startAnywhere() (err error) {
	for range 100 {
		e.address = fmt.Sprintf("127.0.0.1:%d", 20000+rand.IntN(12000))
		if err = e.start(); err == nil {
			return nil
		}
	}
	return err
}

func (e *endpoint) start() error {
	listener, err := net.Listen("tcp", e.address)
	if err != nil {
		return fmt.Errorf("listen for an endpoint: %w", err)
	}
	server := &http.Server{ReadHeaderTimeout: requestTimeout, Handler: e}
	e.server = server
	go func() { _ = server.Serve(listener) }() // ends with kill
	return nil
}

// ServeHTTP implements http.Handler.
func (e *endpoint) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if worker := e.worker.Load(); worker != nil && r.URL.Path != healthPath {
		time.Sleep(worker.enqueue())
	}
	time.Sleep(workTime)
	if e.isBroken.Load() && r.URL.Path != healthPath {
		http.Error(w, e.name+" has lost its database", http.StatusInternalServerError)
		return
	}
	_, _ = fmt.Fprintf(w, "%s answers %s %q\n", e.name, r.Method, r.URL.Path)
}

// kill closes the port and all connections at once.
func (e *endpoint) kill() {
	if e.server != nil {
		_ = e.server.Close()
		e.server = nil
	}
}

func killAll(endpoints []*endpoint) {
	for _, e := range endpoints {
		e.kill()
	}
}

func setBroken(endpoints []*endpoint, isBroken bool) {
	for _, e := range endpoints {
		e.isBroken.Store(isBroken)
	}
}

func startAll(endpoints []*endpoint) error {
	var errs []error
	for _, e := range endpoints {
		errs = append(errs, e.start())
	}
	return errors.Join(errs...)
}

// routeFile returns a route file with one upstream for all regions, one route, and a
// tenant with a limit.
func routeFile(endpoints []*endpoint) []byte {
	var all strings.Builder
	for _, e := range endpoints {
		fmt.Fprintf(&all, "\n      - {url: %q, region: %s}", "http://"+e.address, e.region)
	}
	return fmt.Appendf(nil, `
upstreams:
  - name: %s
    retries: {attempts: 3} # both endpoints of a region, then another region
    circuit_breaker: {open_for: %s}
    health_check: {path: %s}
    endpoints:%s
routes:
  - {name: hello, upstream: %s}
tenants:
  - name: %s
    identify: {header: %s, value: %s}
    limits: {rate: %d/s}
`, upstreamName, triedAgain, healthPath, &all, upstreamName, floodTenant, tenantHeader, floodTenant, floodLimit)
}
