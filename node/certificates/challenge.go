package certificates

import (
	"context"
	"crypto/tls"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/mholt/acmez/v3"
	"github.com/mholt/acmez/v3/acme"
	"golang.org/x/sync/singleflight"
)

// challenges has the answers to the challenges of this node's orders. The authority may send
// its requests to any node of the mesh, which then asks the others.
type challenges struct {
	ask    func(ctx context.Context, question string) (answer string) // asks the other nodes; empty = none knows
	asking chan struct{}                                              // limits questions, because anybody can cause them

	questions singleflight.Group
	waiting   atomic.Int64 // requests that wait for an answer of another node

	mu      sync.Mutex        // guards the field below
	answers map[string]string // key authorizations by question
}

const (
	// maxQuestions limits the concurrent questions to other nodes. A node accepts 128 gossip streams from one
	// address.
	maxQuestions   = 32
	maxValidations = 8 * maxOpen // requests that wait; Let's Encrypt sends about five for each name
	maxToken       = 256

	// Together, these stay below the ten seconds for which Let's Encrypt waits.
	turnTimeout = 5 * time.Second
	askTimeout  = 4 * time.Second
)

func newChallenges(ask func(ctx context.Context, question string) string) *challenges {
	return &challenges{ask: ask, asking: make(chan struct{}, maxQuestions), answers: map[string]string{}}
}

// own returns the answer if this node has it.
func (c *challenges) own(question string) string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.answers[question]
}

// find returns the answer that this node or another one has; empty if none has it. The CA validates from several
// places at once, and these requests share one question.
func (c *challenges) find(ctx context.Context, question string) string {
	if answer := c.own(question); answer != "" {
		return answer
	}
	defer c.waiting.Add(-1)
	if c.waiting.Add(1) > maxValidations {
		return ""
	}
	answer, _, _ := c.questions.Do(question, func() (any, error) {
		return c.askInTurn(context.WithoutCancel(ctx), question), nil
	})
	return answer.(string)
}

// askInTurn asks the other nodes as soon as fewer than maxQuestions questions are open.
func (c *challenges) askInTurn(ctx context.Context, question string) string {
	select {
	case c.asking <- struct{}{}:
		defer func() { <-c.asking }()
	case <-time.After(turnTimeout):
		return ""
	}
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	return c.ask(ctx, question)
}

func httpQuestion(token string) string { return acme.ChallengeTypeHTTP01 + " " + token }
func tlsQuestion(name string) string   { return acme.ChallengeTypeTLSALPN01 + " " + name }

// solver implements acmez.Solver for the challenges that nodes answer themselves.
type solver struct{ *challenges }

func questionOf(c acme.Challenge) string {
	if c.Type == acme.ChallengeTypeHTTP01 {
		return httpQuestion(c.Token)
	}
	return tlsQuestion(c.Identifier.Value)
}

// Present implements acmez.Solver.
func (s solver) Present(_ context.Context, c acme.Challenge) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.answers[questionOf(c)] = c.KeyAuthorization
	return nil
}

// CleanUp implements acmez.Solver.
func (s solver) CleanUp(_ context.Context, c acme.Challenge) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.answers, questionOf(c))
	return nil
}

// ServeChallenge answers a question of another node: what challenges.ask was called with.
func (a *Automatic) ServeChallenge(question []byte) ([]byte, error) {
	return []byte(a.challenges.own(string(question))), nil
}

// HTTPChallenge returns the body for a request of the authority (HTTP-01, RFC 8555 section
// 8.3); empty if no node has ordered a certificate with this token. It may ask other nodes.
func (a *Automatic) HTTPChallenge(host, token string) string {
	if !validToken(token) || !a.gets(hostName(host)) {
		return ""
	}
	return a.challenges.find(context.Background(), httpQuestion(token))
}

// TLSChallenge returns the certificate for a handshake of the authority (TLS-ALPN-01, RFC
// 8737); nil if no node has ordered a certificate for this name. It may ask other nodes.
func (a *Automatic) TLSChallenge(ctx context.Context, serverName string) *tls.Certificate {
	name := challengeName(serverName)
	if !a.gets(name) {
		return nil
	}
	answer := a.challenges.find(ctx, tlsQuestion(name))
	if answer == "" {
		return nil
	}
	kind := "dns"
	if isAddress(name) {
		kind = "ip"
	}
	challenge := acme.Challenge{Identifier: acme.Identifier{Type: kind, Value: name}, KeyAuthorization: answer}
	c, err := acmez.TLSALPN01ChallengeCert(challenge)
	if err != nil {
		return nil
	}
	return c
}

// gets reports whether certificates are ordered for a host. The records of the mesh may know it
// before the route table has arrived here.
func (a *Automatic) gets(host string) bool {
	names := a.names.Load()
	return names.wants(host) || a.orderURL(names, host) != "" || a.store.Ordering(host)
}

// validToken reports whether text has only characters of base64url, as tokens do.
func validToken(text string) bool {
	const alphabet = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_"
	return text != "" && len(text) <= maxToken && strings.Trim(text, alphabet) == ""
}
