package gossip

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"strings"
	"time"

	"github.com/meshgw/meshgw/gossip/wire"
	"github.com/meshgw/meshgw/internal/state/meshrecord"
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
	answer, err := j.callIdentity(ctx, addr, j.identityRequest(from))
	if err == nil && answer.RunID != j.runID {
		j.address.recordReachability(answer)
	}
	return answer, err
}

func (j *joiner) identityRequest(searchesFrom string) wire.IdentityRequest {
	return wire.IdentityRequest{Identity: j.identity(), SearchesFrom: searchesFrom, Advertised: j.Addr()}
}

// callIdentity is like askIdentity, but returns an error for a node of another mesh.
func (j *joiner) callIdentity(
	ctx context.Context,
	addr string,
	request wire.IdentityRequest,
) (wire.IdentityAnswer, error) {
	answer, err := j.askIdentity(ctx, addr, request)
	if err == nil {
		err = j.cfg.Record.Admit(meshrecord.ParseClaim(answer.Mesh), nodeAt(answer.Name, addr))
	}
	if err != nil {
		return wire.IdentityAnswer{}, err
	}
	return answer, nil
}

func (j *joiner) askIdentity(
	ctx context.Context,
	addr string,
	request wire.IdentityRequest,
) (wire.IdentityAnswer, error) {
	ctx, cancel := context.WithTimeout(ctx, j.timing.identityTimeout())
	defer cancel()
	s, err := j.calls.dial(ctx, addr, "")
	if err != nil {
		return wire.IdentityAnswer{}, err
	}
	defer func() { _ = s.Close() }()
	request.Mesh = j.cfg.Record.Claim().String()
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
	refusal := j.cfg.Record.Admit(
		meshrecord.ParseClaim(caller.Mesh),
		nodeAt(caller.Name, cmp.Or(caller.Advertised, from.String())),
	)
	answer := j.describeSelf()
	if refusal != nil {
		return answer.Encode(), nil //nolint:nilerr // The caller needs this node's mesh ID to report the refusal.
	}
	aliveAt := j.members.aliveAddr(caller.Name)
	if caller.SearchesFrom != "" && aliveAt == caller.SearchesFrom {
		offer(j.searchingPeers, caller.SearchesFrom) // if the queue is full, the peer will call again
	}
	answer.AliveAt = aliveAt
	ip, _, err := net.SplitHostPort(from.String())
	if err == nil && caller.Advertised != "" && caller.RunID != j.runID {
		answer.CalledFrom = ip
		answer.Reached = j.callerChecks.record(caller, ip, time.Now())
	}
	return answer.Encode(), nil
}

// describeSelf returns the part of the answer that is the same for all callers.
func (j *joiner) describeSelf() wire.IdentityAnswer {
	answer := wire.IdentityAnswer{Identity: j.identity(), Mesh: j.cfg.Record.Claim().String()}
	if j.cfg.Record == nil {
		return answer
	}
	status := j.cfg.Record.StatusForPeers()
	answer.Status = string(status)
	if status != meshrecord.Complete {
		seeds := j.cfg.Seeds
		if addrs := j.seedAddrs.Load(); addrs != nil { // a name may mean something else to the caller
			seeds = *addrs
		}
		answer.Seeds = strings.Join(seeds, ",")
	}
	return answer
}
