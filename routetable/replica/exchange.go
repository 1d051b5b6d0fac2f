package replica

import (
	"bytes"
	"maps"
	"slices"

	"google.golang.org/protobuf/encoding/protowire"
)

// Digest returns the version vector and a hash of the state; see gossip.State.
func (s *Store) Digest() []byte {
	return s.currentState().digest
}

// Delta returns the data that the owner of a digest lacks; see gossip.State.
func (s *Store) Delta(digest []byte) ([]byte, error) {
	st, header := s.outgoing()
	if digest == nil {
		if len(st.versions) == 0 && len(st.entries) == 0 {
			return nil, nil
		}
		return st.appendFullState(header), nil
	}
	d, err := readDigest(digest)
	if err != nil {
		return nil, err
	}
	if bytes.Equal(digest, st.digest) {
		return nil, nil
	}
	isBehind := false
	for node, version := range st.versions {
		isBehind = isBehind || d.versions[node] < version
	}
	switch {
	case d.floor.Less(st.floor):
		return st.appendFullState(header), nil // objects may have to be deleted there
	case isBehind:
		return st.deltas.get(string(header)+string(digest), func() []byte {
			return st.appendState(header, d.versions, false)
		}), nil
	case maps.Equal(d.versions, st.versions):
		// The same changesets but different content: a node has lost its disk and reused
		// versions.
		return st.appendFullState(header), nil
	}
	return nil, nil // the other node is ahead
}

// outgoing returns the state to send and the header of its message.
func (s *Store) outgoing() (st *state, header []byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.state, s.header()
}

// header begins a message. It tells whether the table is set aside, so that no node takes the
// table up before it knows that. The caller holds mu.
func (s *Store) header() []byte {
	b := messageHeader()
	if newest := s.state.newest(); s.gate != nil && s.gate.IsSetAside(newest) {
		b = appendStamp(b, 4, newest)
	}
	return b
}

// Changes returns changesets that were not sent yet; see gossip.State.
func (s *Store) Changes(limit int) (data []byte, oversized bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	oversized = s.needsDelta
	s.needsDelta = false
	if len(s.unsent) == 0 {
		return nil, oversized
	}
	header := s.header()
	b := slices.Clip(header)
	for len(s.unsent) > 0 {
		size := protowire.SizeTag(2) + protowire.SizeBytes(len(s.unsent[0].raw))
		if len(header)+size > limit {
			oversized = true // peers must fetch it by Delta
		} else if len(b)+size > limit {
			break
		} else {
			b = appendMessage(b, 2, s.unsent[0].raw)
		}
		s.unsent = s.unsent[1:]
	}
	if len(b) == len(header) {
		return nil, oversized
	}
	return b, oversized
}

// Merge merges the Delta or Changes of another node; see gossip.State. If data is not
// valid, it returns a *WireError and changes nothing.
func (s *Store) Merge(data []byte) error {
	s.merging.Lock()
	defer s.merging.Unlock()
	m, err := s.currentState().reader().message(data)
	if err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	limit := uint64(maxFirst) - 1
	if newest := s.state.newest().Version; newest > 0 {
		limit = newest + maxJump
	}
	if newest := m.newest(); newest > limit {
		return wireErrorf("too_far_ahead", "version %d is above the limit of %d", newest, limit)
	}
	return s.merge(m, 2)
}

// merge merges m. It returns an error if the result exceeds the limits of a table
// multiplied by times. The caller holds mu.
func (s *Store) merge(m message, times int) error {
	next := s.state.clone()
	changed := false
	var added []*changeset
	var dropped []*entry
	needsDelta := false
	if p := m.state; p != nil && next.includesAll(p.base) {
		known := s.state.history
		changed, dropped = next.join(p.state, p.whole)
		for _, c := range next.history {
			if _, old := slices.BinarySearchFunc(known, c, (*changeset).compare); !old {
				added = append(added, c)
			}
		}
		needsDelta = changed && len(added) == 0
	}
	for _, c := range m.changesets {
		switch {
		case next.blocked[c.stamp] != nil:
		case next.includesAll(c.dependsOn):
			if next.apply(c) {
				added = append(added, c)
				changed = true
			}
		case next.canBuffer(c):
			next.blocked[c.stamp] = c
			added = append(added, c)
			changed = true
		}
	}
	if !next.applyReady() && !changed {
		return nil
	}
	if err := next.checkSize(times); err != nil {
		return err
	}
	s.dropped = append(s.dropped, dropped...)
	s.needsDelta = s.needsDelta || needsDelta
	s.queueChanges(added)
	next.finish()
	s.warn(next, m.setAside)
	s.publish(next, nil)
	return nil
}

// queueChanges queues changesets for Changes. If there are too many, peers must fetch the oldest by
// Delta.
func (s *Store) queueChanges(changes []*changeset) {
	s.unsent = append(s.unsent, changes...)
	if n := len(s.unsent) - maxUnsent; n > 0 {
		s.unsent = slices.Clone(s.unsent[n:])
		s.needsDelta = true
	}
}
