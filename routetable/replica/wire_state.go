package replica

import (
	"maps"
	"slices"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/meshgw/meshgw/internal/state/crdt"
	"github.com/meshgw/meshgw/internal/state/protofields"
)

// wireState is a decoded state: a complete one, or only what a node with the version vector base
// lacks.
type wireState struct {
	*state
	base  map[string]uint64
	whole bool
}

// entryOverhead is about how many bytes an entry takes besides its data.
const entryOverhead = 128

func (s *state) appendFullState(b []byte) []byte {
	return s.appendState(b, nil, true)
}

// appendState appends what a node with the version vector has lacks. whole means that it gets all.
func (s *state) appendState(b []byte, has map[string]uint64, whole bool) []byte {
	wanted := func(stamp crdt.Stamp) bool { return whole || has[stamp.Node] < stamp.Version }
	versions := maps.Clone(s.versions)
	base := s.recent()
	maps.DeleteFunc(versions, func(node string, version uint64) bool {
		return !wanted(crdt.Stamp{Version: version, Node: node})
	})
	maps.DeleteFunc(base, func(node string, _ uint64) bool { return has[node] == 0 })
	for node := range base {
		base[node] = has[node]
	}
	size := 0
	for _, c := range s.history {
		size += len(c.raw) + 3*len(c.writes)
	}
	if whole {
		size = max(size, s.size()+entryOverhead*len(s.entries))
	}
	start := len(b)
	b = slices.Grow(b, size+1024)
	sent := make([]bool, len(s.entries)) // entries sent as part of a changeset; in a young table these are most
	for _, c := range s.history {
		if !wanted(c.stamp) {
			continue
		}
		b = appendMessage(b, 4, c.raw)
		var current []byte
		at := 0
		for i, w := range c.writes {
			// The writes of a whole file follow each other, so they need no search.
			if at == len(s.entries) || s.entries[at] != w.entry {
				at, _ = s.entries.find(w.ID)
			}
			// Two changesets share an entry if a node has lost its disk and has reused a version.
			if at < len(s.entries) && s.entries[at] == w.entry && !sent[at] {
				current = protowire.AppendVarint(current, uint64(i))
				sent[at] = true
				at++
			}
		}
		if current != nil {
			b = appendMessage(b, 7, current)
		}
	}
	for i, e := range s.entries {
		if wanted(e.stamp) && !sent[i] {
			b = appendEntry(b, 1, e)
		}
	}
	b = appendVersions(b, 2, versions)
	if whole {
		b = appendStamp(b, 3, s.floor)
	}
	b = appendVersions(b, 5, base)
	if whole {
		b = protofields.AppendNumber(b, 6, 1)
	}
	head := protowire.AppendVarint(protowire.AppendTag(nil, 3, protowire.BytesType), uint64(len(b)-start))
	return slices.Insert(b, start, head...) // without a copy of the whole table
}

func (r reader) state(data []byte) (*wireState, error) {
	p := &wireState{state: newState(), base: map[string]uint64{}}
	last := new(changeset)
	for f, err := range protofields.All(data) {
		if err != nil {
			return nil, errTruncated(err)
		}
		switch f.Num {
		case 1:
			var e *entry
			if e, err = r.entry(f.Bytes); err == nil {
				err = p.add(e)
			}
		case 2:
			err = readVersions(p.versions, f.Bytes)
		case 3:
			err = readStamp(&p.floor, f.Bytes)
		case 4:
			if last, err = r.changeset(f.Bytes); err == nil {
				p.addToHistory(last)
			}
		case 5:
			err = readVersions(p.base, f.Bytes)
		case 6:
			p.whole = varint(f) == 1
		case 7:
			err = p.addCurrent(last, f.Bytes)
		}
		if err != nil {
			return nil, err
		}
	}
	return p, p.sort()
}

func (p *wireState) add(e *entry) error {
	if len(p.entries) == 2*MaxObjects {
		return wireErrorf("invalid", "more than %d objects", 2*MaxObjects)
	}
	p.entries = append(p.entries, e)
	return nil
}

// sort sorts the entries, and returns an error if an object has two different entries.
func (p *wireState) sort() error {
	slices.SortFunc(p.entries, func(a, b *entry) int { return a.Compare(b.ID) })
	p.entries = withoutRepeats(p.entries)
	for i, e := range p.entries {
		if i > 0 && p.entries[i-1].ID == e.ID {
			return wireErrorf("invalid", "object %s twice", e.ID)
		}
	}
	return nil
}

// addCurrent adds the writes of c with these indexes.
func (p *wireState) addCurrent(c *changeset, numbers []byte) error {
	p.entries = slices.Grow(p.entries, min(len(c.writes), len(numbers)))
	for len(numbers) > 0 {
		i, n := protowire.ConsumeVarint(numbers)
		if n < 0 || i >= uint64(len(c.writes)) {
			return wireErrorf("invalid", "no such write of changeset %s", c.stamp)
		}
		if err := p.add(c.writes[i].entry); err != nil {
			return err
		}
		numbers = numbers[n:]
	}
	return nil
}

// message is a decoded message.
type message struct {
	changesets []*changeset
	state      *wireState
	setAside   crdt.Stamp // newest changeset of the sender's table, if that has ended a process
}

func messageHeader() []byte { return protofields.AppendNumber(nil, 1, wireFormat) }

func (r reader) message(data []byte) (m message, _ error) {
	if len(data) > maxWire {
		return m, wireErrorf("too_big", "%d bytes", len(data))
	}
	format := uint64(0)
	for f, err := range protofields.All(data) {
		if err != nil {
			return m, errTruncated(err)
		}
		switch f.Num {
		case 1:
			format = varint(f)
		case 2:
			var c *changeset
			c, err = r.changeset(f.Bytes)
			m.changesets = append(m.changesets, c)
		case 3:
			m.state, err = r.state(f.Bytes)
		case 4:
			err = readStamp(&m.setAside, f.Bytes)
		}
		if err != nil {
			return m, err
		}
	}
	if format != wireFormat {
		return m, wireErrorf("format", "%d, this version reads %d", format, wireFormat)
	}
	return m, nil
}

// newest returns the highest version in m.
func (m *message) newest() (newest uint64) {
	for _, c := range m.changesets {
		newest = max(newest, c.stamp.Version)
	}
	if m.state == nil {
		return newest
	}
	newest = max(newest, m.state.floor.Version)
	for _, e := range m.state.entries {
		newest = max(newest, e.stamp.Version)
	}
	for _, c := range m.state.history {
		newest = max(newest, c.stamp.Version)
	}
	for _, version := range m.state.versions {
		newest = max(newest, version)
	}
	return newest
}
