package peers

import (
	"slices"
	"time"
)

// censusReaders is the number of nodes to which one node sends its census.
const censusReaders = 8

// A census is how many members another node counts while it cannot reach all of them. A node that joins during a
// partition hears of few or none of the nodes on the other side. Without a census, it would give its own side too much.
type census struct {
	members int
	until   time.Duration
}

// DueCensus returns how many members this node counts, and the nodes to which the caller must send that number now.
// There are no such nodes while all members can be reached.
func (s *Set) DueCensus(now time.Duration) (members int, readers []*Peer) {
	v := &s.view
	if v.Reachable == v.counted || v.Retired || now < s.nextCensus {
		return 0, nil
	}
	s.nextCensus = now + censusInterval
	for i := 1; i < min(len(v.Live), censusReaders+1); i++ {
		if p := s.neighbor(i); p.State == Alive {
			readers = append(readers, p)
		}
	}
	return v.counted, readers
}

// NoteCensus notes how many members the peer counts.
func (p *Peer) NoteCensus(now time.Duration, members int) {
	p.census = census{members: members, until: now + censusTTL}
}

// KnowsOfPartition reports whether this node misses members, or has the census of a live node that does.
func (s *Set) KnowsOfPartition(now time.Duration) bool {
	missesNodes := func(p *Peer) bool { return now < p.census.until }
	return s.view.LiveFraction < 1 || slices.ContainsFunc(s.view.Live, missesNodes)
}

// largestCensus returns the most members that another node counts. It returns 0 if this node has seen as many nodes,
// because it may then be the first to know that a failed node no longer counts.
func (s *Set) largestCensus(now time.Duration) (members int) {
	seen := 0
	for _, p := range s.byID {
		if p.IsLive() || p.failedWithin(now, s.ForgetAfter()) {
			seen++
		}
		if now < p.census.until {
			members = max(members, p.census.members)
		}
	}
	if members <= seen {
		return 0
	}
	return members
}
