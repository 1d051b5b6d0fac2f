package crdt

import "fmt"

// CheckSnapshot returns an error if a result of Snapshot is malformed, or does not fit into an empty Map with these
// bounds. Unlike Merge, it keeps nothing in memory. It does not decode the values.
func (m *Map) CheckSnapshot(data []byte) error {
	if m.seen != nil {
		if _, err := readPeerKnowledge(data); err != nil {
			return err
		}
	}
	live := 0
	bytes := 0
	for r, err := range records(data) {
		switch {
		case err != nil:
			return err
		case len(r.key) > m.bounds.Key || len(r.value) > m.bounds.Value:
			return fmt.Errorf("key of %d bytes with a value of %d bytes: %w", len(r.key), len(r.value), ErrTooLarge)
		case !r.deleted:
			live++
			bytes += len(r.value)
		}
	}
	switch {
	case live > m.bounds.Entries:
		return fmt.Errorf("%d keys: %w", live, ErrTooMany)
	case m.bounds.Bytes > 0 && bytes > m.bounds.Bytes:
		return fmt.Errorf("%d bytes: %w", bytes, ErrTooLarge)
	}
	return nil
}
