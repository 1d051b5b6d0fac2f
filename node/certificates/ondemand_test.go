package certificates

import (
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/routetable"
)

const customer = "shop.customer.example"

// Statuses of a hosting that are no response.
const (
	stopped = 0
	hanging = 1
)

// hosting is a mesh in virtual time, whose only route asks an application.
type hosting struct {
	*renewingMesh

	status atomic.Int64 // of the application
	calls  atomic.Int64
}

func startHosting(t *testing.T, lifetime time.Duration, members ...string) *hosting {
	t.Helper()
	h := &hosting{renewingMesh: newRenewingMesh(t, lifetime, 0, members...)}
	h.names = []string{MarkedRoutes}
	h.status.Store(http.StatusOK)
	h.prepare = func(a *Automatic) {
		a.AskThrough(h)
		a.setRoutes([]*routetable.CompiledRoute{{Spec: &routetable.Route{TLS: "auto", TLSAsk: "http://app.test/allowed?key=secret"}}})
	}
	for _, name := range members {
		h.start(name)
	}
	time.Sleep(10 * time.Second) // a new mesh waits 5 s before it orders
	return h
}

// RoundTrip answers as the application.
func (h *hosting) RoundTrip(r *http.Request) (*http.Response, error) {
	h.calls.Add(1)
	if query := r.URL.Query(); r.Method != http.MethodGet || query.Get("key") != "secret" || query.Get("domain") == "" {
		h.t.Errorf("the application got %s %s", r.Method, r.URL)
	}
	time.Sleep(10 * time.Millisecond)
	switch h.status.Load() {
	case stopped:
		return nil, errors.New("connection refused")
	case hanging:
		<-r.Context().Done()
		return nil, r.Context().Err()
	}
	w := httptest.NewRecorder()
	w.Header().Set("Location", "/login")
	w.WriteHeader(int(h.status.Load()))
	return w.Result(), nil
}

// handshake returns the certificate that a listener of the node would present.
func (h *hosting) handshake(node, name string) *tls.Certificate {
	if c := h.running[node].Certificate(name); c != nil {
		return c
	}
	return h.running[node].AwaitCertificate(h.t.Context(), name)
}

func (h *hosting) mustGet(node, name string) *tls.Certificate {
	h.t.Helper()
	c := h.handshake(node, name)
	if c == nil || time.Now().After(c.Leaf.NotAfter) {
		h.t.Fatalf("%s has no valid certificate for %s", node, name)
	}
	return c
}

func TestFirstHandshakesShareOneCallOnEachNodeAndOneOrder(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		h := startHosting(t, time.Hour, "a", "b", "c")
		var clients sync.WaitGroup
		for i := range 50 {
			clients.Go(func() {
				if h.handshake(h.members[i%3], strings.ToUpper(customer)) == nil {
					t.Errorf("handshake %d got no certificate", i)
				}
			})
		}
		clients.Wait()
		if orders, calls := h.serial.Load(), h.calls.Load(); orders != 1 || calls > 3 {
			t.Errorf("got %d orders and %d calls, want 1 and at most 3", orders, calls)
		}
		if h.running["a"].Certificate("") != nil {
			t.Error("a client without a server name gets a customer's certificate")
		}
	})
}

func TestAScannerCausesNoOrderAndFewCalls(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		h := startHosting(t, time.Hour, "a")
		h.status.Store(http.StatusNotFound)
		for _, name := range []string{"", "192.0.2.1", "::1", "nodot", "*.example", "a_b.example", "a b.example", "x.localhost", "a..example"} {
			if h.handshake("a", name) != nil || h.calls.Load() > 0 {
				t.Fatalf("the application was asked about %q", name)
			}
		}
		for i := range 10_000 {
			h.handshake("a", fmt.Sprintf("n%d.example", i))
		}
		time.Sleep(30 * time.Second)
		h.status.Store(http.StatusOK)
		if h.handshake("a", "n0.example") != nil || h.serial.Load() > 0 || h.calls.Load() != callsPerSecond {
			t.Errorf("got %d orders and %d calls, want 0 and %d", h.serial.Load(), h.calls.Load(), callsPerSecond)
		}
		time.Sleep(31 * time.Second)
		h.mustGet("a", "n0.example")
	})
}

func TestWaitingHandshakesAreBoundedAndDelayNoKnownName(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		h := startHosting(t, time.Hour, "a")
		h.mustGet("a", customer)
		h.status.Store(hanging)
		var clients sync.WaitGroup
		var ended atomic.Int64
		for range maxWaiting + 10 {
			clients.Go(func() {
				h.handshake("a", "new.example")
				ended.Add(1)
			})
		}
		synctest.Wait()
		began := time.Now()
		h.mustGet("a", customer)
		if ended.Load() != 10 || time.Since(began) > 0 {
			t.Errorf("%d handshakes were refused at once, want 10; a known name took %v", ended.Load(), time.Since(began))
		}
		clients.Wait()
	})
}

func TestOnlyA2xxAllowsANameAndOnlyAFaultIsAProblem(t *testing.T) {
	t.Parallel()
	for status, isProblem := range map[int]bool{stopped: true, hanging: true, 302: true, 400: false, 401: true, 403: false, 500: true} {
		synctest.Test(t, func(t *testing.T) {
			h := startHosting(t, time.Hour, "a")
			h.status.Store(int64(status))
			if h.handshake("a", customer) != nil || h.calls.Load() != 1 {
				t.Errorf("status %d: the name is allowed, or there were %d calls", status, h.calls.Load())
			}
			if problem := h.running["a"].Status().OnDemand.Problem; (problem != "") != isProblem || strings.Contains(problem, "secret") {
				t.Errorf("status %d: the problem is %q", status, problem)
			}
		})
	}
}

func TestAnOutageOfTheApplicationLetsNoCertificateExpire(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		h := startHosting(t, 2*time.Minute, "a", "b")
		h.mustGet("a", customer)
		for _, status := range []int64{stopped, hanging, http.StatusBadGateway, http.StatusBadRequest} {
			h.status.Store(status)
			h.stop("a")
			h.stop("b")
			h.start("a")
			h.start("b")
			for range 130 {
				h.mustGet("a", customer)
				h.mustGet("b", customer)
				time.Sleep(time.Second)
			}
		}
	})
}

func TestARefusedNameIsServedUntilItExpires(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		h := startHosting(t, time.Hour, "a", "b")
		end := h.mustGet("a", customer).Leaf.NotAfter
		h.status.Store(http.StatusNotFound)
		time.Sleep(time.Until(end) - time.Second)
		h.mustGet("b", customer)
		if got := h.running["b"].Status(); got.OnDemand.Refused != 1 || got.Missing+got.Failing > 0 || h.calls.Load() > 4 {
			t.Errorf("got %+v after %d calls", got.OnDemand, h.calls.Load())
		}
		time.Sleep(20 * time.Second)
		if h.handshake("a", customer) != nil || h.handshake("b", customer) != nil || h.serial.Load() != 1 {
			t.Errorf("the name is still served, or was renewed: %d orders", h.serial.Load())
		}
	})
}

func TestARefusedNameIsRenewedOnceItIsAllowedAgain(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		h := startHosting(t, time.Hour, "a")
		h.mustGet("a", customer)
		h.status.Store(http.StatusForbidden)
		time.Sleep(41 * time.Minute)
		h.status.Store(http.StatusOK)
		time.Sleep(15 * time.Minute)
		if got := h.running["a"].Status().OnDemand; h.serial.Load() != 2 || got.Valid != 1 {
			t.Errorf("got %d orders and %+v", h.serial.Load(), got)
		}
	})
}

func TestForgetRemovesANameAndSaysWhyItCannot(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		h := startHosting(t, time.Hour, "a")
		h.mustGet("a", customer)
		a := h.running["a"]
		if _, err := a.Forget("Shop.Customer.example."); err != nil || a.Certificate(customer) != nil {
			t.Errorf("the name is still served: %v", err)
		}
		a.setRoutes([]*routetable.CompiledRoute{{Spec: &routetable.Route{TLS: "auto", Hosts: []string{"own.example"}}}})
		for name, want := range map[string]int{customer: http.StatusNotFound, "": http.StatusNotFound, "own.example": http.StatusConflict} {
			_, err := a.Forget(name)
			if problem, ok := errors.AsType[*api.Problem](err); !ok || problem.Status != want {
				t.Errorf("%q: got %v, want status %d", name, err, want)
			}
		}
	})
}

func TestAHostThatLeavesItsRouteKeepsItsCertificateOnDemand(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		h := startHosting(t, time.Hour, "a")
		a := h.running["a"]
		a.setRoutes([]*routetable.CompiledRoute{{Spec: &routetable.Route{TLS: "auto", Hosts: []string{customer}}}})
		time.Sleep(time.Minute)
		a.setRoutes([]*routetable.CompiledRoute{{Spec: &routetable.Route{TLS: "auto", TLSAsk: "http://app.test/allowed?key=secret"}}})
		time.Sleep(time.Hour)
		h.mustGet("a", customer)
		if h.serial.Load() != 2 || h.calls.Load() != 1 {
			t.Errorf("got %d orders and %d calls, want 2 and 1", h.serial.Load(), h.calls.Load())
		}
	})
}

func TestANarrowerRouteStopsRenewalsOnlyWithTLSOff(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		h := startHosting(t, time.Hour, "a", "b")
		for _, name := range []string{customer, "a.big.example", "off.example"} {
			h.mustGet("a", name)
		}
		for _, a := range h.running {
			a.setRoutes([]*routetable.CompiledRoute{
				{Spec: &routetable.Route{TLS: "auto", TLSAsk: "http://app.test/allowed?key=secret"}},
				{Spec: &routetable.Route{Hosts: []string{customer, "*.big.example"}}},
				{Spec: &routetable.Route{Hosts: []string{"off.example"}, TLS: "off"}},
			})
		}
		time.Sleep(65 * time.Minute)
		h.mustGet("b", customer)
		h.mustGet("b", "a.big.example")
		if h.handshake("b", "b.big.example") != nil || h.serial.Load() != 5 || h.calls.Load() != 5 {
			t.Errorf("got %d orders and %d calls, want 3 first orders and 2 renewals", h.serial.Load(), h.calls.Load())
		}
	})
}

func TestTheNarrowestHostDecidesWhichURLIsAsked(t *testing.T) {
	t.Parallel()
	rules := []*routetable.CompiledRoute{
		{Spec: &routetable.Route{TLS: "auto", TLSAsk: "http://any"}},
		{Spec: &routetable.Route{TLS: "auto", TLSAsk: "http://blogs", Hosts: []string{"*.Blogs.example"}}},
		{Spec: &routetable.Route{Hosts: []string{"*.blogs.example", "*.own.example"}}},
		{Spec: &routetable.Route{Hosts: []string{"off.example"}, TLS: "off"}},
		{Spec: &routetable.Route{Hosts: []string{"plain.example"}, TLS: "off", Listeners: []string{"http"}}},
	}
	n := newNames([]string{AllRoutes, "listed.example"}, rules)
	for name, want := range map[string]string{
		"customer.example": "http://any", "blogs.example": "http://any", "plain.example": "http://any", "a.b.blogs.example": "http://blogs",
		"a.blogs.example": "http://blogs", "a.own.example": "", "a.b.own.example": "", "off.example": "", "listed.example": "",
	} {
		if got := n.askURL(name); got != want {
			t.Errorf("%s: got %q, want %q", name, got, want)
		}
	}
	if got := newNames([]string{"listed.example"}, rules).askURL("customer.example"); got != "" {
		t.Errorf("a node that selects no routes asks %q", got)
	}
}

func TestANodeThatKnowsNoNamesOnDemandBlocksNoOrder(t *testing.T) {
	t.Parallel()
	for _, members := range [][2]string{{"a", "b"}, {"b", "a"}} { // one of them is responsible for the account
		synctest.Test(t, func(t *testing.T) {
			h := startHosting(t, time.Hour)
			h.members = []string{"a", "b"}
			h.start(members[0])
			h.prepare = nil
			h.start(members[1])
			time.Sleep(10 * time.Second)
			for i := range 8 {
				h.mustGet(members[0], fmt.Sprintf("n%d.example", i))
			}
		})
	}
}
