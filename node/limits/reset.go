package limits

import (
	"github.com/meshgw/meshgw/internal/state/crdt"
	"github.com/meshgw/meshgw/quota"
)

// Reset gives a key of a rate limit its whole burst again, on all nodes. It returns the key as the admin API shows it.
// The errors are those of saved.File.Commit.
func (l *Limiter) Reset(limit *quota.Limit, k quota.Key) (key string, err error) {
	name := recordKey(&quota.Record{Key: k})
	_, err = l.state.file.Commit(name, func() ([]byte, error) {
		l.mergeRecords()
		reset := l.engine.NewReset(l.state.now(), limit, k)
		return crdt.Entry{Key: name, Version: uint64(reset.Charged), Value: reset.Append(nil)}.Append(nil), nil
	})
	l.mergeRecords()
	return hexKey(k), err
}
