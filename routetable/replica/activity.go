package replica

import (
	"maps"
	"slices"
	"time"

	"github.com/meshgw/meshgw/internal/state/protofields"
)

// Source is a program that owns objects of the table.
type Source struct {
	Name      string
	Objects   int
	WrittenAt time.Time // when it last changed the table; zero if that is unknown
}

// Programs returns the programs that own objects, sorted by name. The result must not be modified.
func (s *Store) Programs() []Source { return s.currentState().programs() }

func (s *state) findPrograms() (all []Source) {
	objects := map[string]int{}
	last := map[string]time.Time{}
	wrote := func(source string, at time.Time) {
		if at.After(last[source]) {
			last[source] = at.UTC()
		}
	}
	for _, e := range s.entries {
		if !isController(e.source) {
			continue
		}
		wrote(e.source, e.writtenAt())
		if !e.deleted() {
			objects[e.source]++
		}
	}
	s.writesInHistory(wrote)
	for _, source := range slices.Sorted(maps.Keys(objects)) {
		name, _ := ProgramOf(source)
		all = append(all, Source{Name: name, Objects: objects[source], WrittenAt: last[source]})
	}
	return all
}

// fieldWrittenAt is the field of an entry that says when its program last wrote it. The history cannot answer that,
// because a busy program displaces the changesets of the others. The field is kept in entry.unknown, where version
// 0.3.0 keeps it too, so that both versions compute the same hash.
const fieldWrittenAt = 7

// setWriteTime records in e, which c writes, when the program that owns e last wrote it.
func (s *state) setWriteTime(e *entry, c *changeset) {
	if !isController(e.source) {
		return
	}
	at := c.at
	if old := s.entries.get(e.ID); old != nil && !c.isByProgram() {
		at = old.writtenAt()
	}
	if ms := at.UnixMilli(); ms > 0 {
		e.unknown = protofields.AppendNumber(nil, fieldWrittenAt, uint64(ms))
	}
}

// writtenAt returns when the program that owns e last wrote it, or zero if that is unknown.
func (e *entry) writtenAt() time.Time {
	const year10000 = 253_402_300_800_000 // JSON cannot express later times
	for f, err := range protofields.All(e.unknown) {
		if err == nil && f.Num == fieldWrittenAt && varint(f) < year10000 {
			return time.UnixMilli(int64(varint(f)))
		}
	}
	return time.Time{}
}
