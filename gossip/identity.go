package gossip

import (
	"context"
	"fmt"
	"net"
	"time"

	"github.com/meshgw/meshgw/gossip/wire"
)

// identityService is the service that returns a node's identity. It also gets the caller's
// IP, unlike other services.
const identityService = "who"

func (n *localNode) identity() wire.Identity {
	return wire.Identity{Name: n.cfg.Name, ID: n.cfg.ID, RunID: n.runID}
}

// identify asks the process at addr for its identity. from is this node's address if it
// searches for a missing member there, else "".
func (j *joiner) identify(ctx context.Context, addr, from string) (wire.IdentityAnswer, error) {
	request := wire.IdentityRequest{Identity: j.identity(), SearchesFrom: from, Advertised: j.Addr()}
	answer, err := j.callIdentity(ctx, addr, request)
	if err == nil && answer.RunID != j.runID {
		j.address.recordReachability(answer)
	}
	return answer, err
}

func (j *joiner) callIdentity(
	ctx context.Context,
	addr string,
	request wire.IdentityRequest,
) (wire.IdentityAnswer, error) {
	ctx, cancel := context.WithTimeout(ctx, j.timing.handshakeTimeout)
	defer cancel()
	s, err := j.calls.dial(ctx, addr, "")
	if err != nil {
		return wire.IdentityAnswer{}, err
	}
	defer func() { _ = s.Close() }()
	reply, err := s.Call(identityService, request.Encode())
	if err != nil {
		return wire.IdentityAnswer{}, err
	}
	j.problems.forgetMismatch(addr, 2*j.timing.rejoinInterval)
	answer, err := wire.DecodeIdentityAnswer(reply)
	if err == nil && !s.CertifiedFor(answer.Name) {
		return wire.IdentityAnswer{}, fmt.Errorf("the certificate of %s is not for its name %s", addr, answer.Name)
	}
	return answer, err
}

// serveIdentity answers a call of identify from the given address.
func (j *joiner) serveIdentity(request []byte, from net.Addr) ([]byte, error) {
	caller, err := wire.DecodeIdentityRequest(request)
	if err != nil {
		return nil, err
	}
	aliveAt := j.members.aliveAddr(caller.Name)
	if caller.SearchesFrom != "" && aliveAt == caller.SearchesFrom {
		offer(j.searchingPeers, caller.SearchesFrom) // if the queue is full, the peer will call again
	}
	answer := wire.IdentityAnswer{Identity: j.identity(), AliveAt: aliveAt}
	ip, _, err := net.SplitHostPort(from.String())
	if err == nil && caller.Advertised != "" && caller.RunID != j.runID {
		answer.CalledFrom = ip
		answer.Reached = j.callerChecks.record(caller, ip, time.Now())
	}
	return answer.Encode(), nil
}
