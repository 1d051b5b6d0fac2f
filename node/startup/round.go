package startup

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/meshgw/meshgw/gossip"
	"github.com/meshgw/meshgw/internal/state/meshrecord"
)

// A round is what the peers have answered to one fetch.
type round struct {
	peers   []meshrecord.Peer
	err     error                // why no peer was asked for its states
	sources []string             // the addresses of the peers that have the mesh's data
	routes  []gossip.FetchResult // the results for the route table
}

// addrsOf returns the addresses of the peers that have answered and match.
func (r *round) addrsOf(matches func(meshrecord.Peer) bool) (addrs []string) {
	for _, p := range r.peers {
		if p.HasAnswered() && matches(p) {
			addrs = append(addrs, p.Addr)
		}
	}
	return addrs
}

// peersFor returns the peers to ask for a state. Other new nodes would only send parts of what the sources have, but
// they may have applied a route file.
func (r *round) peersFor(isRouteTable bool) []meshrecord.Peer {
	if isRouteTable || len(r.sources) == 0 {
		return r.peers
	}
	isNoSource := func(p meshrecord.Peer) bool { return !slices.Contains(r.sources, p.Addr) }
	return slices.DeleteFunc(slices.Clone(r.peers), isNoSource)
}

func (r *round) hasAnswer() bool { return slices.ContainsFunc(r.peers, meshrecord.Peer.HasAnswered) }

// hasSent reports whether a source has sent a state. There is nothing to fetch if no source replicates the state, as
// only some nodes have certificates.
func (r *round) hasSent(results []gossip.FetchResult) bool {
	unknown := 0
	for _, f := range results {
		switch {
		case !slices.Contains(r.sources, f.Addr):
		case f.Err == nil:
			return true
		case errors.Is(f.Err, gossip.ErrUnknownState):
			unknown++
		}
	}
	return unknown > 0 && unknown == len(r.sources)
}

// rejection returns the address of a peer that has rejected this node's gossip key, unless another has accepted it.
func (r *round) rejection() string {
	i := slices.IndexFunc(r.peers, func(p meshrecord.Peer) bool { return errors.Is(p.Err, gossip.ErrKey) && !p.Silent })
	if i < 0 || r.hasAnswer() {
		return ""
	}
	return r.peers[i].Addr
}

// hasStranger reports whether a node has answered that this node cannot accept until it knows its own mesh.
func (r *round) hasStranger() bool {
	isStranger := func(p meshrecord.Peer) bool { return errors.Is(p.Err, meshrecord.ErrChoosing) }
	return slices.ContainsFunc(r.peers, isStranger)
}

// mayHideMesh reports whether something besides silence suggests that a mesh exists.
func (r *round) mayHideMesh() bool {
	return r.err != nil || slices.ContainsFunc(r.peers, func(p meshrecord.Peer) bool {
		hasData := p.Status == meshrecord.Fetching || p.Status == meshrecord.Complete
		return hasData || (p.Err != nil && !p.Silent)
	})
}

// whyNotEmpty describes the peers that may have, or lead to, the data of a mesh. It returns "" if all seeds have answered
// as empty.
func (r *round) whyNotEmpty() string {
	if r.err != nil {
		return r.err.Error()
	}
	var answered, silent []string
	for _, p := range r.peers {
		switch {
		case p.Self, p.Silent && !p.IsSeed:
		case p.Silent:
			silent = append(silent, fmt.Sprintf("%s: %v", p.Addr, p.Err))
		case p.Err != nil:
			answered = append(answered, fmt.Sprintf("%s: %v", p.Addr, p.Err))
		case p.Status == meshrecord.Unknown:
			answered = append(answered, p.Name+" runs a release that is too old for this node, so upgrade it first")
		case p.Status != meshrecord.Empty:
			answered = append(answered, p.Name+" is still starting")
		}
	}
	all := slices.Concat(answered, silent)
	return strings.Join(all[:min(len(all), maxPeerErrors)], "; ")
}
