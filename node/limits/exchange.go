package limits

import (
	"github.com/meshgw/meshgw/crdt"
	"github.com/meshgw/meshgw/quota"
)

const (
	// maxPushed is how many records are sent one by one. Peers fetch more at once.
	maxPushed = 2000

	// costlyRecords is from how many records a repair costs much more than the changes that it finds.
	costlyRecords = 1000

	// Nodes of the first release have room for 80,000 records, reject all if there are more, and
	// send a digest with all keys.
	firstReleaseRecords = 60_000
)

// Digest implements gossip.State.
func (s *State) Digest() []byte { return s.ShortDigest() }

// IsCostlyToRepair makes package gossip wait for the changes that are on their way, before it compares summaries.
func (s *State) IsCostlyToRepair() bool {
	entries, _ := s.Size()
	return entries >= costlyRecords
}

// Changes implements gossip.State.
func (s *State) Changes(limit int) (data []byte, oversized bool) {
	if s.SkipChanges(maxPushed) {
		return nil, true
	}
	return s.Map.Changes(limit)
}

// Delta implements gossip.State.
func (s *State) Delta(digest []byte) ([]byte, error) {
	delta, err := s.Map.Delta(digest)
	if err != nil || crdt.IsShort(digest) {
		return delta, err
	}
	return s.forFirstRelease(delta, digest), nil
}

// forFirstRelease leaves the least used records out if the sender of digest has no room for all.
func (s *State) forFirstRelease(delta, digest []byte) []byte {
	room := firstReleaseRecords
	for e, err := range crdt.Entries(digest) {
		if err == nil && !e.Gone {
			room--
		}
	}
	var records []quota.Record
	for e, err := range crdt.Entries(delta) {
		if r, ok := recordOf(e.Key, e.Value); ok && err == nil {
			records = append(records, r)
		}
	}
	if len(records) <= room {
		return delta
	}
	out := map[string]bool{}
	for _, r := range s.leastUsed(s.now(), records, max(0, room)) {
		out[recordKey(&r)] = true
	}
	var kept []byte
	for e, err := range crdt.Entries(delta) {
		if err == nil && !out[e.Key] {
			kept = e.Append(kept)
		}
	}
	return kept
}
