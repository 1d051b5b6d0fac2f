package login

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/oauth2"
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
)

var errBusy = errors.New("too many introspections are in progress")

// introspector is the method introspect of one route (RFC 7662).
type introspector struct {
	client
	policy
	spec    *loginspec.Introspect
	keepFor time.Duration
	scope   [sha256.Size]byte // routes with the same scope share the answers in the cache
	turns   chan struct{}     // a semaphore
	asking  singleflight.Group
}

func (f *logins) newIntrospector(rule *routetable.CompiledRoute, spec *loginspec.Introspect) *introspector {
	rules := credentials.ClaimRules{Require: spec.Require, AllowUnverifiedEmail: spec.AllowUnverifiedEmail}
	in := &introspector{
		client:  f.introspectionClient(rule, spec),
		policy:  newPolicy(rules, spec.Headers),
		spec:    spec,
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
		return invalidToken(x, fmt.Sprintf("The token is larger than the limit of %d KiB.", auth.MaxTokenSize>>10))
	}
	c, err := in.claimsOf(token)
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
	}
	if why := in.whyInvalid(c); why != "" {
		return invalidToken(x, why)
	}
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

// whyInvalid returns why the provider's answer does not describe an access token for this route, or the empty string.
func (in *introspector) whyInvalid(c claims) string {
	isOtherThan := func(claim string, allowed ...string) bool {
		value := c.first(claim)
		return value != "" && !slices.ContainsFunc(allowed, func(a string) bool { return strings.EqualFold(a, value) })
	}
	_, isBound := c["cnf"]
	switch {
	case !isActive(c):
		return "The token is not active: it is unknown, expired or revoked."
	case hasPassed(c.first("exp"), in.node.Now()):
		return "The token has expired."
	case isOtherThan("token_type", "bearer", "access_token"),
		isOtherThan("token_use", "access_token", "access"),
		isBound:
		return "The token is not a bearer access token."
	case len(c["iss"]) > 0 && c.first("iss") != in.issuer,
		in.spec.Audience != "" && len(c["aud"]) > 0 && !slices.Contains(c["aud"], in.spec.Audience):
		return "The issuer or audience of the token does not match this route."
	case in.spec.AllowUntypedTokens:
	case in.spec.Audience != "" && len(c["aud"]) == 0:
		return "The provider names no audience for the token. If it never does, the route needs allow_untyped_tokens."
	case in.spec.Audience == "" && c.first("token_type") == "" && c.first("token_use") == "":
		// Providers also call a refresh token active, and give it no type.
		return "The provider does not say that the token is an access token. If it never says so, the route needs an audience or allow_untyped_tokens."
	}
	return ""
}

func isActive(c claims) bool { return c.first("active") == "true" }

// hasPassed reports whether a time in seconds since 1970 has passed. A missing time has not passed.
func hasPassed(seconds string, now time.Time) bool {
	if seconds == "" {
		return false
	}
	n, err := strconv.ParseFloat(seconds, 64)
	return err != nil || n <= float64(now.Unix())
}

// claimsOf returns the provider's answer about a token. Concurrent requests with the same token share one call. Only
// active tokens are cached, so that invented tokens cannot push them out.
func (in *introspector) claimsOf(token []byte) (claims, error) {
	var key [2 * sha256.Size]byte
	sum := auth.HashKey(token)
	copy(key[copy(key[:], in.scope[:]):], sum[:])
	if c, ok := in.tokens.Get(key[:], in.node.Now()); ok {
		return c, nil
	}
	name := string(key[:])
	answer, err, _ := in.asking.Do(name, func() (any, error) {
		select {
		case in.turns <- struct{}{}:
			defer func() { <-in.turns }()
		case <-time.After(waitForTurn):
			return claims(nil), errBusy
		}
		c, err := in.ask(string(token))
		in.count("introspection", err == nil)
		in.providers.record(in.client, err)
		if isActive(c) && in.keepFor > 0 {
			in.tokens.Put([]byte(name), c, c.size(), in.node.Now().Add(in.keepFor))
		}
		return c, err
	})
	return answer.(claims), err
}

func (in *introspector) ask(token string) (claims, error) {
	p, err := in.providers.get(in.source)
	if err != nil {
		return nil, err
	}
	if in.url == "" && p.IntrospectionURL == "" {
		return nil, errors.New("the discovery document names no introspection endpoint: set url")
	}
	ctx, cancel := p.context()
	defer cancel()
	var body []byte
	err = in.withSecret(p, func(secret string, inBody bool) (err error) {
		body, err = in.post(ctx, p, token, secret, inBody)
		return err
	})
	refusal, isAnswer := errors.AsType[*oauth2.RetrieveError](err)
	switch {
	case refusalCode(err) == "unsupported_token_type":
		return nil, nil // some providers say so about a JWT, which any client can send
	case blamesClient(err):
		return nil, fmt.Errorf("the introspection endpoint answered with status %d; check client_id and client_secret",
			refusal.Response.StatusCode)
	case isAnswer:
		return nil, fmt.Errorf("the introspection endpoint answered with status %d", refusal.Response.StatusCode)
	case err != nil:
		return nil, err
	}
	c, err := auth.ParseClaims(body)
	if err != nil || len(c["active"]) != 1 {
		return nil, errors.New(
			"the answer of the introspection endpoint is not a JSON object of up to 64 KiB with the member active",
		)
	}
	if len(c["scope"]) == 1 {
		c["scope"] = strings.Fields(c["scope"][0])
	}
	return c, nil
}

// post returns the body of the endpoint's answer. Any status but 200 is an *oauth2.RetrieveError.
func (in *introspector) post(
	ctx context.Context,
	p *provider,
	token, secret string,
	secretInBody bool,
) ([]byte, error) {
	form := url.Values{"token": {token}, "token_type_hint": {"access_token"}}
	if secretInBody {
		form.Set("client_id", in.id)
		form.Set("client_secret", secret)
	}
	request, err := http.NewRequestWithContext(
		ctx,
		http.MethodPost,
		cmp.Or(in.url, p.IntrospectionURL),
		strings.NewReader(form.Encode()),
	)
	if err != nil {
		return nil, errors.New("the URL of the introspection endpoint is malformed")
	}
	request.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	request.Header.Set("Accept", "application/json")
	if !secretInBody {
		request.SetBasicAuth(url.QueryEscape(in.id), url.QueryEscape(secret)) // RFC 6749, section 2.3.1
	}
	response, err := p.http.Do(request)
	if err != nil {
		return nil, fmt.Errorf("the introspection endpoint failed: %s", causeOf(err))
	}
	defer func() { _ = response.Body.Close() }()
	body, err := io.ReadAll(io.LimitReader(response.Body, maxIntrospection))
	switch {
	case response.StatusCode == http.StatusUnauthorized: // RFC 7662, section 2.3
		return nil, &oauth2.RetrieveError{Response: response, ErrorCode: "invalid_client"}
	case response.StatusCode != http.StatusOK:
		answer, _ := auth.ParseClaims(body) // the body may be anything
		return nil, &oauth2.RetrieveError{Response: response, ErrorCode: claims(answer).first("error")}
	case err != nil:
		return nil, fmt.Errorf("the introspection endpoint failed: %w", err)
	}
	return body, nil
}
