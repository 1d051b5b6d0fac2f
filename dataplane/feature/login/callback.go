package login

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"golang.org/x/oauth2"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/feature"
	"github.com/meshgw/meshgw/dataplane/protocol/message"
	"github.com/meshgw/meshgw/dataplane/protocol/problem"
	"github.com/meshgw/meshgw/internal/state/rotating"
)

// awaitKeyFor is how long a callback waits for a cookie key that another node has just made.
const awaitKeyFor = 2 * time.Second

// answerError is a failure that the browser's request has caused. Any client can cause it, so it says nothing about
// the health of the provider.
type answerError struct {
	status  int
	reason  string
	isStale bool // a new attempt is likely to succeed
}

func (e answerError) Error() string { return e.reason }

func stale(reason string) error { return answerError{http.StatusBadRequest, reason, true} }

// callback completes a login. A stale attempt starts again, but only once, so that the redirects cannot go on forever.
func (f *logins) callback(x *exchange.Exchange, methods []*method) *feature.Response {
	if string(x.Method) != http.MethodGet {
		return rejectMethod(x, "GET")
	}
	query, _ := url.ParseQuery(string(x.Query)) // a malformed parameter counts as missing
	state := query.Get("state")
	var fields []message.Field
	a, err := f.attemptOf(x, state)
	if err == nil {
		fields, err = f.complete(x, a, query)
	} else {
		a.destination = f.destinationIn(x, state)
	}
	path := f.pathOf(a.destination)
	if err == nil {
		f.count("login", true)
		return found(message.Append(attemptCookie(x, state).remove(fields, x), "location", []byte(path)))
	}
	m := methodFor(x, methods, a.Route, path)
	failure, isAnswerError := errors.AsType[answerError](err)
	if failure.isStale && isFirstTry(state) && feature.IsNavigation(x) {
		return m.redirect(x, path, secondTry)
	}
	if !isAnswerError {
		failure.status = http.StatusBadGateway
	}
	f.count("login", false)
	return m.fail(x, problem.Error{
		Code:   problem.LoginFailed,
		Status: failure.status,
		Detail: "The login failed: " + strings.TrimSuffix(err.Error(), ".") + ".",
	}, path)
}

// attemptOf returns the attempt that this browser has begun with a state.
func (f *logins) attemptOf(x *exchange.Exchange, state string) (a attempt, err error) {
	value := string(x.StickyCookie(attemptCookie(x, state).name))
	if state == "" || value == "" {
		return a, stale(
			"this browser has no login in progress with that state. The login may be finished or older than 30 minutes, " +
				"it may have begun on another host, or the browser may block cookies",
		)
	}
	if sealed, err := encoding.DecodeString(value); err == nil && f.cfg.SharesKeys {
		ctx, cancel := context.WithTimeout(context.Background(), awaitKeyFor)
		defer cancel()
		f.keys.Await(ctx, sealed)
	}
	switch err := f.open(value, &a, "attempt", string(x.Host), state); {
	case errors.Is(err, rotating.ErrUnknownKey):
		return a, stale(
			"the login began at a node whose cookie key this node does not have. Nodes share their keys only over encrypted gossip",
		)
	case err != nil:
		return a, stale("the state does not match the login that this browser has begun")
	case f.node.Now().UnixMilli() > a.End:
		return a, stale("the login took longer than 30 minutes")
	}
	return a, nil
}

// complete returns the headers that log the user in.
func (f *logins) complete(x *exchange.Exchange, a attempt, query url.Values) (fields []message.Field, err error) {
	m := f.inUse.Load().find(a.Route, a.Method)
	if m == nil {
		return nil, stale("the route's login settings have changed meanwhile")
	}
	p, err := m.providers.get(m.source)
	if err != nil {
		return nil, errors.New("the provider's discovery document cannot be loaded")
	}
	if err := checkAnswer(p, query); err != nil {
		return nil, err
	}
	s, err := m.redeem(p, query.Get("code"), a)
	if err == nil {
		fields, err = m.sessionCookie(x, s)
	}
	if err != nil {
		if _, isAnswerError := errors.AsType[answerError](err); !isAnswerError {
			f.providers.record(m.client, err)
		}
		return nil, err
	}
	if m.rules.DistrustsEmail(s.Claims) && slices.Contains(m.needed, "email") {
		f.node.Log.Warn().Str("route", m.rule.Name).Str("user", s.Claims.first("sub")).
			Msg("ignored an email address that the login provider has not verified; allow_unverified_email accepts such addresses")
	}
	return fields, nil
}

// checkAnswer checks the parameters with which the provider has sent the browser back.
func checkAnswer(p *provider, query url.Values) error {
	switch {
	case query.Has("iss") && query.Get("iss") != p.IssuerURL: // RFC 9207
		return answerError{
			status: http.StatusBadRequest,
			reason: "the answer comes from another issuer than the one that was asked",
		}
	case query.Has("error"):
		code := query.Get("error")
		description := query.Get("error_description")
		// Keycloak sends this error to a tab whose login page has expired, and expects the client to start again.
		isExpired := code == "temporarily_unavailable" && description == "authentication_expired"
		return answerError{http.StatusForbidden, "the provider answered " + quoteError(code, description), isExpired}
	case !query.Has("iss") && p.sendsIssuer():
		return answerError{
			status: http.StatusBadRequest,
			reason: "the answer lacks the parameter iss, which the provider promises to send",
		}
	case query.Get("code") == "":
		return answerError{status: http.StatusBadRequest, reason: "the provider's answer has no code"}
	}
	return nil
}

// redeem exchanges a code for a session.
func (m *method) redeem(p *provider, code string, a attempt) (*session, error) {
	ctx, cancel := p.context()
	defer cancel()
	token, err := m.requestTokens(p, func(config *oauth2.Config) (*oauth2.Token, error) {
		config.RedirectURL = a.RedirectURI
		return config.Exchange(ctx, code, oauth2.VerifierOption(a.Verifier))
	})
	if isRefusal(err) && refusalCode(err) != "" { // any client can send a wrong code
		const format = "the code was not accepted for the redirect URI %s: %v"
		return nil, stale(fmt.Sprintf(format, a.RedirectURI, describeTokenError(err)))
	}
	if err != nil {
		return nil, describeTokenError(err)
	}
	idToken, _ := token.Extra("id_token").(string)
	if idToken == "" {
		return nil, errors.New("the provider sent no ID token: allow the scope openid for the client")
	}
	all, err := m.verify(ctx, p, idToken)
	if err == nil {
		err = cmp.Or(m.checkFreshness(all, a), m.checkStrength(all))
	}
	if err != nil {
		return nil, err
	}
	needed := m.inUse.Load().claims[m.name]
	said, err := p.consult(ctx, token, all, all.first("sub"), slices.Concat(needed, userClaims()))
	s := &session{ID: rand.Text(), identity: newIdentity(said, needed), IDToken: idToken}
	// At a login, only an outage of the UserInfo endpoint leaves a claim unconfirmed.
	if m.needsConfirmation(s) {
		return nil, err
	}
	if err != nil && m.rules.Denial(s.Claims) != "" {
		m.node.Log.Warn().Err(err).Str("route", m.rule.Name).Str("user", s.Claims.first("sub")).
			Msg("only the claims of the ID token count for this login, and they do not admit the user")
	}
	m.recordUserInfo(s, err)
	m.takeTokens(s, token)
	// A logout at a node whose clock is ahead must not end this later login.
	s.Started = max(m.node.Now().UnixMilli(), m.ended.latest(m.endKeys(s))+1)
	s.End = s.Started + m.lifetime.Milliseconds()
	return s, nil
}
