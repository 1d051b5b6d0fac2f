package login

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"net/url"
	"strings"
	"time"

	"golang.org/x/sync/singleflight"

	"github.com/meshgw/meshgw/dataplane/credentials"
	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/feature"
	"github.com/meshgw/meshgw/dataplane/protocol/message"
	"github.com/meshgw/meshgw/dataplane/protocol/problem"
	"github.com/meshgw/meshgw/internal/auth"

	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/loginspec"
)

const (
	defaultCache      = 30 * time.Second
	maxIntrospections = 64          // calls that a route has in progress; invented tokens must not flood the provider
	waitForTurn       = time.Second // how long a request waits if that many calls are in progress
	maxIntrospection  = 64 << 10    // bytes of an answer
	factsSize         = 80          // bytes of an auth.Facts
)

var errBusy = errors.New("too many introspections are in progress")

// introspector is the method introspect of one route (RFC 7662).
type introspector struct {
	client
	policy
	spec    *loginspec.Introspect
	accepts auth.Policy
	keepFor time.Duration
	scope   [sha256.Size]byte // routes with the same scope share the answers in the cache
	turns   chan struct{}     // a semaphore
	asking  singleflight.Group
}

func (f *logins) newIntrospector(rule *routetable.CompiledRoute, spec *loginspec.Introspect) *introspector {
	rules := credentials.ClaimRules{Require: spec.Require, AllowUnverifiedEmail: spec.AllowUnverifiedEmail}
	in := &introspector{
		client: f.introspectionClient(rule, spec),
		policy: newPolicy(rules, spec.Headers),
		spec:   spec,
		accepts: auth.Policy{
			Issuer:       spec.Issuer,
			Audience:     spec.Audience,
			Require:      spec.Require,
			AllowUntyped: spec.AllowUntypedTokens,
		},
		keepFor: defaultCache,
		turns:   make(chan struct{}, maxIntrospections),
	}
	if spec.Cache != nil {
		in.keepFor = time.Duration(*spec.Cache)
	}
	scope := fmt.Appendf(nil, "%q %q %q %q %d", in.source, spec.URL, spec.ClientID, spec.ClientSecret, in.keepFor)
	in.scope = sha256.Sum256(scope)
	return in
}

// Authenticate implements feature.AuthMethod.
func (in *introspector) Authenticate(x *exchange.Exchange) *feature.AuthError {
	header, count := message.Named(x.FieldsFor("authorization"), "authorization")
	token, ok := auth.Bearer(header)
	if !ok || count != 1 { // with two headers, an upstream might use the other one
		return &feature.AuthError{
			Rank: feature.NoCredentials,
			Error: problem.Error{
				Code:   problem.Unauthenticated,
				Detail: "The route requires credentials.",
				Fields: x.Route.Auth.MissingChallenge,
			},
		}
	}
	if len(token) > auth.MaxTokenSize {
		return invalidToken(x, credentials.ExplainRefusal(auth.ErrTooLarge))
	}
	answer, err := in.answerFor(token)
	switch {
	case errors.Is(err, errBusy):
		return &feature.AuthError{
			Rank: feature.Undecided,
			Error: problem.Error{
				Code:   problem.Overloaded,
				Detail: "Too many tokens are being checked. Try again in a few seconds.",
			},
		}
	case err != nil:
		return unavailable("The provider cannot be asked about the token. `meshgw status` has the reason.")
	case !answer.isActive():
		return invalidToken(
			x,
			"The token is not active: it is unknown, expired or revoked, or the provider does not let this client ask about it.",
		)
	}
	accepts := in.accepts.ForClient(x.ClientCert)
	if err := accepts.Judge(in.node.Now(), answer.facts); err != nil {
		if errors.Is(err, auth.ErrBoundToCertificate) && x.ForeignCert { // a new connection can present the certificate
			return &feature.AuthError{Rank: feature.NotAllowed, Error: exchange.Misdirected()}
		}
		return invalidToken(x, credentials.ExplainRefusal(err))
	}
	c := answer.claims
	x.User = message.UnsafeBytes(c.first("sub"))
	denied := in.admit(x, c, "The token")
	if denied != nil {
		denied.Fields = credentials.DenialFields(&routetable.Auth{Introspect: in.spec}, &in.rules, c)
	}
	return denied
}

func invalidToken(x *exchange.Exchange, why string) *feature.AuthError {
	return &feature.AuthError{
		Rank:  feature.BadCredentials,
		Error: problem.Error{Code: problem.Unauthenticated, Detail: why, Fields: x.Route.Auth.InvalidChallenge},
	}
}

// introspection is the provider's answer about a token. Its zero value describes a token that is not active.
type introspection struct {
	claims claims
	facts  *auth.Facts
}

func (i introspection) isActive() bool { return i.claims.first("active") == "true" }

// answerFor returns the provider's answer about a token. Concurrent requests with the same token share one call. Only
// active tokens are cached, so that invented tokens cannot push them out.
func (in *introspector) answerFor(token []byte) (introspection, error) {
	var key [2 * sha256.Size]byte
	sum := auth.HashKey(token)
	copy(key[copy(key[:], in.scope[:]):], sum[:])
	if answer, ok := in.tokens.Get(key[:], in.node.Now()); ok {
		return answer, nil
	}
	name := string(key[:])
	shared, err, _ := in.asking.Do(name, func() (any, error) {
		select {
		case in.turns <- struct{}{}:
			defer func() { <-in.turns }()
		case <-time.After(waitForTurn):
			return introspection{}, errBusy
		}
		answer, err := in.ask(string(token))
		in.count("introspection", err == nil)
		in.providers.record(in.client, err)
		if answer.isActive() && in.keepFor > 0 {
			in.tokens.Put([]byte(name), answer, answer.claims.size()+factsSize, in.node.Now().Add(in.keepFor))
		}
		return answer, err
	})
	return shared.(introspection), err
}

func (in *introspector) ask(token string) (introspection, error) {
	p, err := in.providers.get(in.source)
	if err != nil {
		return introspection{}, err
	}
	if in.url == "" && p.IntrospectionURL == "" {
		return introspection{}, errors.New("the discovery document names no introspection endpoint: set url")
	}
	ctx, cancel := p.context()
	defer cancel()
	form := url.Values{"token": {token}, "token_type_hint": {"access_token"}}
	body, err := in.postForm(ctx, p, cmp.Or(in.url, p.IntrospectionURL), form)
	if refusalCode(err) == "unsupported_token_type" {
		return introspection{}, nil // some providers say so about a JWT, which any client can send
	}
	if err != nil {
		return introspection{}, describeFormError("introspection", err)
	}
	c, facts, err := auth.ParseIntrospection(body)
	if err != nil || len(c["active"]) != 1 {
		return introspection{}, errors.New(
			"the answer of the introspection endpoint is not a JSON object of up to 64 KiB with the member active",
		)
	}
	if len(c["scope"]) == 1 {
		c["scope"] = strings.Fields(c["scope"][0])
	}
	return introspection{c, facts}, nil
}
