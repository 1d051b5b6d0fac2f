package owned

import (
	"bytes"
	"time"
)

// Source is a summary of what one program owns.
type Source struct {
	Values    int
	WrittenAt time.Time // when the program last changed any of them
}

// countedSources are the sources of the map with this digest.
type countedSources struct {
	digest  []byte
	sources map[string]Source
}

// Sources returns the programs that own values, by name. The result must not be modified. It is computed again
// only after the map has changed.
func (m *Map) Sources() map[string]Source {
	digest := m.Digest()
	if last := m.counted.Load(); last != nil && bytes.Equal(last.digest, digest) {
		return last.sources
	}
	sources := map[string]Source{}
	for key := range m.All() {
		v, _, ok := m.Find(key)
		if !ok || v.Source == "" {
			continue
		}
		s := sources[v.Source]
		s.Values++
		if v.WrittenAt.After(s.WrittenAt) {
			s.WrittenAt = v.WrittenAt
		}
		sources[v.Source] = s
	}
	m.counted.Store(&countedSources{digest, sources})
	return sources
}
