package certificates

import (
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/mholt/acmez/v3"
	"github.com/mholt/acmez/v3/acme"
)

// How a validation ends. Unless a test says otherwise, the first label of a name chooses it.
const (
	passes  = "good"
	fails   = "invalid"
	lingers = "lingering" // the challenge has an error, and the authorization stays pending, as at smallstep
	blocks  = "blocking"  // like lingers, but the request for the validation takes 30 s
	stalls  = "silent"    // the authorization stays pending without an error
)

// How a node's connection to the CA is broken.
const (
	lineRefused = "refused"
	lineSilent  = "silent"
	linePage    = "error page"
)

// validatingCA is a hosting whose authority validates names.
type validatingCA struct {
	*hosting

	outcomes sync.Map // by name, or by name and challenge type with a space between them
	lines    sync.Map // by node
	isClosed atomic.Bool

	// limitsFailures allows five orders for a name, and one more every twelve minutes. Let's Encrypt does that to
	// names whose validations fail.
	limitsFailures atomic.Bool

	ordersMu sync.Mutex // guards the fields below
	orders   []*validation
	refilled map[string]time.Time // when the limit of each name has its full capacity again
}

type validation struct{ name, challenge string }

func startValidatingCA(t *testing.T, lifetime time.Duration, prepare func(*Automatic), members ...string) *validatingCA {
	t.Helper()
	ca := &validatingCA{hosting: startHosting(t, lifetime), refilled: map[string]time.Time{}}
	asks := ca.prepare
	ca.prepare = func(a *Automatic) {
		asks(a)
		a.authority.transport = lineToCA{ca: ca, node: a.self}
		if prepare != nil {
			prepare(a)
		}
	}
	ca.members = members
	for _, name := range members {
		ca.start(name)
	}
	time.Sleep(10 * time.Second)
	for _, a := range ca.running { // virtual time would stand still while orders wait for the lock of a hanging registration
		client, _ := a.authority.client()
		if _, err := a.authority.register(t.Context(), client.Client, a.store.Account()); err != nil {
			t.Fatal(err)
		}
	}
	return ca
}

// withDNS gives a node DNS-01 and --tls auto.
func withDNS(a *Automatic) {
	a.settings.DNS = "test"
	a.selected = []string{AllRoutes}
	a.authority.solvers = map[string]acmez.Solver{acme.ChallengeTypeDNS01: solver{newChallenges(nil)}}
}

type lineToCA struct {
	ca   *validatingCA
	node string
}

func (l lineToCA) RoundTrip(r *http.Request) (*http.Response, error) {
	switch fault, _ := l.ca.lines.Load(l.node); fault {
	case lineRefused:
		return nil, errors.New("connection refused")
	case lineSilent:
		<-r.Context().Done()
		return nil, r.Context().Err()
	case linePage:
		return jsonResponse(http.StatusForbidden, "text/html", "blocked"), nil
	}
	return l.ca.answer(r)
}

func jsonResponse(status int, media string, body any) *http.Response {
	w := httptest.NewRecorder()
	w.Header().Set("Content-Type", media)
	w.Header().Set("Replay-Nonce", "nonce")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(body)
	return w.Result()
}

func (ca *validatingCA) answer(r *http.Request) (*http.Response, error) {
	parts := strings.Split(r.URL.Path, "/")
	switch {
	case r.URL.Path == "/order" && ca.isClosed.Load():
		return jsonResponse(http.StatusForbidden, "application/problem+json", acme.Problem{Type: acme.ProblemTypeUnauthorized, Detail: "deactivated"}), nil
	case r.URL.Path == "/order":
		return ca.newOrder(r)
	case parts[1] != "authz":
		return ca.renewingMesh.RoundTrip(r)
	}
	id, _ := strconv.Atoi(parts[2])
	ca.ordersMu.Lock()
	if len(parts) > 3 {
		ca.orders[id].challenge = parts[3]
	}
	v := *ca.orders[id]
	ca.ordersMu.Unlock()
	if len(parts) == 3 {
		return jsonResponse(http.StatusOK, "application/json", ca.authorization(r.URL.String(), v)), nil
	}
	if ca.outcome(v) == blocks {
		select {
		case <-time.After(30 * time.Second):
		case <-r.Context().Done():
		}
	}
	return jsonResponse(http.StatusOK, "application/json", acme.Challenge{Type: v.challenge}), nil
}

func (ca *validatingCA) newOrder(r *http.Request) (*http.Response, error) {
	var signed struct{ Payload string }
	var order acme.Order
	if err := json.NewDecoder(r.Body).Decode(&signed); err != nil {
		return nil, err
	}
	if err := json.NewDecoder(base64.NewDecoder(base64.RawURLEncoding, strings.NewReader(signed.Payload))).Decode(&order); err != nil {
		return nil, err
	}
	time.Sleep(300 * time.Millisecond)
	ca.ordersMu.Lock()
	defer ca.ordersMu.Unlock()
	if refusal := ca.limit(order.Identifiers[0].Value); refusal != nil {
		return refusal, nil
	}
	order.Status = acme.StatusPending
	order.Finalize = authorityURL + "/finalize"
	order.Authorizations = []string{fmt.Sprint(authorityURL, "/authz/", len(ca.orders))}
	ca.orders = append(ca.orders, &validation{name: order.Identifiers[0].Value})
	return jsonResponse(http.StatusCreated, "application/json", order), nil
}

// limit counts an order for name, or returns the response that refuses it. The caller holds ca.ordersMu.
func (ca *validatingCA) limit(name string) *http.Response {
	const refill = 12 * time.Minute
	backlog := max(time.Until(ca.refilled[name]), 0)
	if !ca.limitsFailures.Load() || backlog <= 4*refill {
		ca.refilled[name] = time.Now().Add(backlog + refill)
		return nil
	}
	problem := acme.Problem{Type: acme.ProblemTypeRateLimited, Detail: fmt.Sprintf("too many failed authorizations (5) for %q", name)}
	response := jsonResponse(http.StatusTooManyRequests, "application/problem+json", problem)
	response.Header.Set("Retry-After", strconv.Itoa(int((backlog-4*refill).Seconds())+1))
	return response
}

func (ca *validatingCA) outcome(v validation) string {
	for _, key := range []string{v.name + " " + v.challenge, v.name} {
		if outcome, ok := ca.outcomes.Load(key); ok {
			return outcome.(string)
		}
	}
	label, _, _ := strings.Cut(v.name, ".")
	return label
}

func (ca *validatingCA) authorization(url string, v validation) acme.Authorization {
	authorization := acme.Authorization{Status: acme.StatusPending, Identifier: acme.Identifier{Type: "dns", Value: v.name}}
	for _, kind := range []string{acme.ChallengeTypeHTTP01, acme.ChallengeTypeTLSALPN01, acme.ChallengeTypeDNS01} {
		c := acme.Challenge{Type: kind, URL: url + "/" + kind, Status: acme.StatusPending, Token: "token"}
		switch outcome := ca.outcome(v); {
		case kind != v.challenge || outcome == stalls:
		case outcome == passes:
			authorization.Status = acme.StatusValid
		case outcome == fails:
			authorization.Status = acme.StatusInvalid
			c.Error = &acme.Problem{Type: acme.ProblemTypeDNS, Detail: "NXDOMAIN"}
		default:
			c.Error = &acme.Problem{Type: acme.ProblemTypeConnection, Detail: "no route to host"}
		}
		authorization.Challenges = append(authorization.Challenges, c)
	}
	return authorization
}

// challengesOf returns the type of the challenge of each order for name.
func (ca *validatingCA) challengesOf(name string) (kinds []string) {
	ca.ordersMu.Lock()
	defer ca.ordersMu.Unlock()
	for _, v := range ca.orders {
		if v.name == name {
			kinds = append(kinds, v.challenge)
		}
	}
	return kinds
}
