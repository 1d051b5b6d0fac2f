package dataplane

import (
	"bytes"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/protocol/message"
)

const challengePath = "/.well-known/acme-challenge/"

// answerChallenge answers a request by which an ACME authority verifies who has a host name
// (HTTP-01, RFC 8555 section 8.3), and reports whether it was one. No route, ban or limit
// applies to it. If no node knows the token, the request may be for an endpoint that orders its
// own certificates.
func (s *Server) answerChallenge(x *exchange.Exchange) bool {
	if s.cfg.Challenge == nil || x.Link {
		return false
	}
	token, ok := bytes.CutPrefix(x.Path, []byte(challengePath))
	if !ok {
		return false
	}
	answer := s.cfg.Challenge(string(x.Host), string(token))
	if answer == "" {
		return false
	}
	s.settings.Load().identity.Identify(x)
	x.BeginResponse(&s.responsePool)
	fields := message.Append(nil, "content-type", []byte("application/octet-stream"))
	s.responder.SendLocal(x, 200, fields, []byte(answer))
	return true
}
