package certificates

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/mholt/acmez/v3/acme"

	"github.com/meshgw/meshgw/node/settings"
)

type transportFunc func(*http.Request) *http.Response

func (f transportFunc) RoundTrip(r *http.Request) (*http.Response, error) { return f(r), nil }

// faultyCA replaces the CA's responses to some paths, a limited number of times.
type faultyCA struct {
	http.RoundTripper

	prefix string
	fault  func() *http.Response
	left   atomic.Int64
}

func (f *faultyCA) RoundTrip(r *http.Request) (*http.Response, error) {
	if strings.HasPrefix(r.URL.Path, f.prefix) && f.left.Add(-1) >= 0 {
		return f.fault(), nil
	}
	return f.RoundTripper.RoundTrip(r)
}

func notFound() *http.Response {
	return jsonResponse(http.StatusNotFound, "application/problem+json", acme.Problem{Type: acme.ProblemTypeMalformed, Detail: "not found"})
}

func TestATemporaryErrorOfTheCADelaysACertificateOnlyBriefly(t *testing.T) {
	t.Parallel()
	failedOrder := acme.Order{Status: acme.StatusInvalid, Error: &acme.Problem{Type: acme.ProblemTypeServerInternal, Status: 500}}
	for name, f := range map[string]*faultyCA{
		"no authorization": {prefix: "/authz", fault: notFound},
		"no order":         {prefix: "/finalize", fault: notFound},
		"error page":       {prefix: "/finalize", fault: func() *http.Response { return jsonResponse(http.StatusNotFound, "text/html", "no") }},
		"failed order":     {prefix: "/finalize", fault: func() *http.Response { return jsonResponse(http.StatusOK, "application/json", failedOrder) }},
	} {
		synctest.Test(t, func(t *testing.T) {
			a := startFaultyCA(t, f, 1).running["a"]
			a.request("good.example")
			time.Sleep(30 * time.Second)
			if a.Certificate("good.example") == nil || f.left.Load() > 0 {
				t.Errorf("%s: got %+v", name, a.store.Demand(time.Now(), "good.example"))
			}
		})
	}
}

func TestALastingErrorOfTheCAEndsTheQuickRetries(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		ca := startFaultyCA(t, &faultyCA{prefix: "/finalize", fault: notFound}, 1000)
		ca.running["a"].request("good.example")
		time.Sleep(10 * time.Minute)
		if got := len(ca.challengesOf("good.example")); got != 1+maxQuickRetries {
			t.Errorf("got %d orders, want %d", got, 1+maxQuickRetries)
		}
	})
}

func startFaultyCA(t *testing.T, f *faultyCA, times int64) *validatingCA {
	t.Helper()
	f.left.Store(times)
	return startValidatingCA(t, 90*day, func(a *Automatic) {
		f.RoundTripper = a.authority.transport
		a.authority.transport = f
	}, "a")
}

func TestADNSServerThatDropsTheConnectionIsNoRefusal(t *testing.T) {
	t.Parallel()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var serving sync.WaitGroup
	serving.Go(func() {
		for c, err := ln.Accept(); err == nil; c, err = ln.Accept() {
			c.Close()
		}
	})
	defer serving.Wait()
	defer ln.Close()
	for _, server := range []string{ln.Addr().String(), "127.0.0.1:1"} {
		s, err := newDNSSolver(UpdateDNS+server, "", 0)
		if err != nil {
			t.Fatal(err)
		}
		withoutResolvers(s)
		err = s.Present(t.Context(), acme.Challenge{Identifier: acme.Identifier{Value: "shop.example.com"}})
		if _, isOutage := errors.AsType[providerOutageError](err); !isOutage || failureOf(err, "shop.example.com", time.Time{}).Refused {
			t.Errorf("%s: got %v, want an outage", server, err)
		}
	}
}

func TestANodeRelaysAllValidationsOfADistantNode(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var asked, wrong atomic.Int64
		c := newChallenges(func(_ context.Context, question string) string {
			asked.Add(1)
			time.Sleep(500 * time.Millisecond)
			return "answer to " + question
		})
		var requests sync.WaitGroup
		for i := range 5 * maxOpen {
			requests.Go(func() {
				question := httpQuestion(fmt.Sprint(i % maxOpen))
				if c.find(t.Context(), question) != "answer to "+question {
					wrong.Add(1)
				}
			})
		}
		requests.Wait()
		if wrong.Load() != 0 || asked.Load() != maxOpen {
			t.Errorf("%d requests got a wrong answer after %d questions, want none after %d", wrong.Load(), asked.Load(), maxOpen)
		}
	})
}

func TestACertificateOfAnotherCADoesNotStallTheRenewalCheck(t *testing.T) {
	t.Parallel()
	leaf := issuedLeaf(t)
	synctest.Test(t, func(t *testing.T) {
		const url = "https://ari.example"
		questions := 0
		a := &authority{settings: settings.ACME{Directory: url + "/directory"}, transport: transportFunc(func(r *http.Request) *http.Response {
			if r.URL.Path == "/directory" {
				directory := acme.Directory{NewOrder: url + "/order", NewNonce: url + "/nonce", RenewalInfo: url + "/renewal"}
				return jsonResponse(http.StatusOK, "application/json", directory)
			}
			questions++
			return notFound()
		})}
		began := time.Now()
		if _, _, ok := a.renewalWindow(t.Context(), leaf); ok || questions != 1 || time.Since(began) > 0 {
			t.Errorf("got a window: %t, after %d questions and %v", ok, questions, time.Since(began))
		}
	})
}
