package login

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"maps"
	"slices"
	"time"

	"golang.org/x/oauth2"
	"golang.org/x/sync/singleflight"

	"github.com/meshgw/meshgw/dataplane/feature"
)

// A provider may accept each refresh token only once, and end the login if it sees the token again. Each login
// therefore has a home node, which alone asks the provider. The other nodes ask the home node.

// refreshService takes a sealed refreshRequest. It returns the sealed session, or nothing while the provider has
// not answered.
const refreshService = "login-refresh"

const (
	answerWithin  = 3 * time.Second // a call between nodes fails after five seconds of silence
	askHomeFor    = providerTimeout + 2*answerWithin
	retryRefresh  = 30 * time.Second
	awaitRetryFor = 250 * time.Millisecond
	rememberFor   = 10 * time.Minute // a client may miss the response that has its new cookie
	sealedRequest = "refresh request"
	sealedAnswer  = "refresh answer"
)

type refreshRequest struct {
	Route   string   `json:"route"`
	Method  string   `json:"method"` // method.name
	Session *session `json:"session"`
}

// renewals lets concurrent and late requests share the refresh of a login. It is safe for concurrent use.
type renewals struct {
	latest  *feature.Cache[*session] // by session.ID
	running singleflight.Group
}

// do delivers the newest session of a login. It calls refresh if that session needs a refresh.
func (r *renewals) do(s *session, now func() time.Time, refresh func(*session) *session) <-chan singleflight.Result {
	return r.running.DoChan(s.ID, func() (any, error) {
		newest := s
		if known, ok := r.latest.Get([]byte(s.ID), now()); ok && known.Generation >= s.Generation {
			newest = known
		}
		if newest.needsRefresh(now()) {
			newest = refresh(newest)
		}
		r.latest.Put([]byte(s.ID), newest, newest.size(), now().Add(rememberFor))
		return newest, nil
	})
}

// renew returns the successor of a session that needs a refresh. If the last refresh has failed, the provider may
// still hang. renew then returns s after a short time, and a later request gets the successor.
func (m *method) renew(s *session) *session {
	var giveUp <-chan time.Time
	if s.RetryAt != 0 && !s.isOverdue(m.node.Now()) {
		giveUp = time.After(awaitRetryFor)
	}
	select {
	case result := <-m.asked.do(s, m.node.Now, m.askHome):
		return result.Val.(*session)
	case <-giveUp:
		return s
	}
}

// askHome has the first node of the login's order that answers refresh a session.
func (m *method) askHome(s *session) *session {
	ctx, cancel := context.WithTimeout(context.Background(), askHomeFor)
	defer cancel()
	for _, node := range m.homes(s.ID) {
		if node == m.node.Node {
			break
		}
		if next, err := m.askNode(ctx, node, s); err == nil {
			return next
		}
		if ctx.Err() != nil { // the node may still get an answer, so no other node may use the token now
			unchanged := *s
			unchanged.RetryAt = m.node.Now().Add(retryRefresh).UnixMilli()
			return &unchanged
		}
	}
	return (<-m.performed.do(s, m.node.Now, m.refresh)).Val.(*session)
}

// homes returns the living nodes in the order in which they are responsible for a login. All nodes get the same order.
func (f *logins) homes(id string) []string {
	if !f.cfg.SharesKeys {
		return nil
	}
	ranks := map[string][]byte{}
	for _, n := range f.node.Mesh.Nodes() {
		if n.Alive {
			sum := sha256.Sum256([]byte(id + "\x00" + n.Name))
			ranks[n.Name] = sum[:]
		}
	}
	return slices.SortedFunc(maps.Keys(ranks), func(a, b string) int { return bytes.Compare(ranks[a], ranks[b]) })
}

func (m *method) askNode(ctx context.Context, node string, s *session) (*session, error) {
	request := []byte(m.seal(refreshRequest{m.rule.Name, m.name, s}, sealedRequest))
	for ctx.Err() == nil {
		answer, err := m.node.Mesh.Call(ctx, node, refreshService, request)
		if err != nil {
			return nil, err
		}
		if len(answer) > 0 {
			next := new(session)
			return next, m.open(string(answer), next, sealedAnswer, s.ID)
		}
	}
	return nil, ctx.Err()
}

func (f *logins) serveRefresh(request []byte) ([]byte, error) {
	var ask refreshRequest
	if err := f.open(string(request), &ask, sealedRequest); err != nil {
		return nil, err
	}
	m := f.inUse.Load().find(ask.Route, ask.Method)
	if m == nil || ask.Session == nil {
		return nil, errors.New("this node does not have the route of the login")
	}
	select {
	case result := <-f.performed.do(ask.Session, f.node.Now, m.refresh):
		return []byte(f.seal(result.Val, sealedAnswer, ask.Session.ID)), nil
	case <-time.After(answerWithin):
		return nil, nil
	}
}

// refresh asks the provider to confirm a session, and returns the next generation. After an outage, the next generation
// says when to try again. Any other failure ends the login.
func (m *method) refresh(s *session) *session {
	next := *s
	next.Generation++
	err := m.confirm(&next)
	m.count("refresh", err == nil)
	switch {
	case err == nil:
	case errors.Is(err, errRefused): // this is how a login normally ends
		next.Refused = true
		m.providers.record(m.client, nil)
	case isOutage(err):
		next.RetryAt = m.node.Now().Add(retryRefresh).UnixMilli()
		m.providers.record(m.client, err)
	default:
		next.Refused = true
		m.providers.record(m.client, err)
	}
	return &next
}

var errRefused = errors.New("the provider has refused the refresh token")

// confirm updates s with the provider's answer. s keeps a new refresh token even if a later step fails.
func (m *method) confirm(s *session) error {
	p, err := m.providers.get(m.source)
	if err != nil {
		return outageError{err}
	}
	ctx, cancel := p.context()
	defer cancel()
	token, err := m.requestTokens(p, func(config *oauth2.Config) (*oauth2.Token, error) {
		return config.TokenSource(ctx, &oauth2.Token{RefreshToken: s.RefreshToken}).Token()
	})
	if isRefusal(err) {
		return errRefused
	}
	if err != nil {
		return describeTokenError(err)
	}
	s.RefreshToken = token.RefreshToken // oauth2 keeps the old token if there is no new one
	subject := s.Claims.first("sub")
	var idToken claims
	if raw, _ := token.Extra("id_token").(string); raw != "" {
		idToken, err = m.verify(ctx, p, raw)
		if err != nil {
			return err
		}
		if idToken.first("sub") != subject {
			return errors.New("the new ID token describes another user than the login")
		}
		s.IDToken = raw
	}
	wanted := slices.DeleteFunc(slices.Collect(maps.Keys(s.Claims)), describesLogin)
	said, err := p.consult(ctx, token, idToken, subject, wanted)
	s.identity = s.updated(said)
	m.takeTokens(s, token)
	m.recordUserInfo(s, err)
	return nil
}
