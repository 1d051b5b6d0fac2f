package login

import (
	"crypto/sha256"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/meshgw/meshgw/internal/state/crdt"
	"github.com/meshgw/meshgw/internal/state/saved"
)

const (
	maxEnded   = 20_000 // entries; each logout writes all of them to disk, which takes about 40 bytes for each
	endKeySize = 22     // characters, which hold 132 bits
	allLogins  = "all"  // the key of the entry that ends every login up to its time
)

// endedLogins is this node's replica of the logouts. An entry's key is a hash that stands for one login, a session
// at a provider, or a user. Its version is a time in milliseconds. The entry ends the matching logins that
// began up to that time. endedLogins is safe for concurrent use.
type endedLogins struct {
	*crdt.Map
	saved    *saved.State
	now      func() time.Time
	limit    int
	revision atomic.Uint64 // grows after each change, and is never zero
	mu       sync.Mutex    // held while entries are merged or dropped
}

func newEndedLogins(now func() time.Time, limit int) *endedLogins {
	// Two full replicas must be able to merge before trim runs.
	bounds := crdt.Bounds{Entries: 3 * limit, Key: endKeySize, Value: 64}
	e := &endedLogins{Map: crdt.NewMap(bounds, func(string, []byte) error { return nil }), now: now, limit: limit}
	e.revision.Store(1)
	e.saved = saved.New("logouts.snapshot", e, func() {})
	return e
}

func (e *endedLogins) row() saved.Row {
	return saved.Row{Name: "logouts", State: e.saved, File: e.saved.File, BeforeReady: true, Backup: saved.BackedUp}
}

// identifyingClaims returns the claims that endKeys reads.
func identifyingClaims() []string { return append(userClaims(), "sid") }

// userClaims returns the claims by which an operator can name a user.
func userClaims() []string { return []string{"sub", "email", "preferred_username"} }

// endKeys returns the keys of all entries that can end a session.
func (c client) endKeys(s *session) []string {
	keys := []string{endKey("login", s.ID), c.claimKey("sub", s.Claims.first("sub"))}
	if sid := s.Claims.first("sid"); sid != "" {
		keys = append(keys, c.claimKey("sid", sid))
	}
	for _, name := range userClaims() {
		if user := s.Claims.first(name); user != "" {
			keys = append(keys, userKey(user))
		}
	}
	for _, user := range s.FormerNames {
		keys = append(keys, userKey(user))
	}
	return keys
}

// claimKey returns the key for the logins of this client that have a claim.
func (c client) claimKey(claim, value string) string { return endKey(claim, c.Issuer, c.id, value) }

// userKey returns the key for a user's logins at all providers.
func userKey(user string) string { return endKey("user", strings.ToLower(user)) }

func endKey(parts ...string) string {
	sum := sha256.Sum256([]byte(strings.Join(parts, "\x00")))
	return encoding.EncodeToString(sum[:])[:endKeySize]
}

// has reports whether a login has ended. It takes no lock while the list stays the same.
func (e *endedLogins) has(s *openedSession) bool {
	revision := e.revision.Load()
	if s.validAt.Load() == revision {
		return false
	}
	if e.latest(s.endKeys) >= s.Started {
		return true
	}
	s.validAt.Store(revision)
	return false
}

// latest returns the time up to which the logins with these keys are ended.
func (e *endedLogins) latest(keys []string) int64 {
	var latest uint64
	for _, key := range keys {
		latest = max(latest, e.Version(key))
	}
	return int64(max(latest, e.Version(allLogins))) // last, because trim moves entries there
}

// end ends the logins with these keys that began up to a time, and returns the change for serve. If the change cannot
// be saved, it takes effect all the same, and end returns an error.
func (e *endedLogins) end(upTo int64, keys ...string) (change []byte, err error) {
	for _, key := range keys {
		version := max(uint64(upTo), e.Version(key)+1)
		change = crdt.Entry{Key: key, Version: version, Value: []byte{1}}.Append(change)
	}
	if err = e.saved.Commit(keys[0], func() ([]byte, error) { return change, nil }); err != nil {
		_ = e.saved.Merge(change) // the change is well-formed
	}
	return change, err
}

// logoutService takes a change of endedLogins.end, and answers when the change is in effect and saved.
const logoutService = "logout"

func (e *endedLogins) serve(change []byte) ([]byte, error) { return nil, e.saved.Accept(change) }

// Digest implements saved.Replica.
func (e *endedLogins) Digest() []byte { return e.ShortDigest() }

// Merge implements saved.Replica.
func (e *endedLogins) Merge(data []byte) error {
	e.mu.Lock()
	defer e.mu.Unlock()
	oldest := e.oldestNeeded()
	changed, err := e.MergeIf(data, func(in crdt.Entry) bool { return in.Key == allLogins || in.Version > oldest })
	if len(changed) == 0 {
		return err
	}
	if size, _ := e.Size(); size > e.limit || slices.Contains(changed, allLogins) {
		e.trim()
	}
	e.revision.Add(1)
	return err
}

// dropOld drops the entries that are older than every login.
func (e *endedLogins) dropOld() {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.trim()
	e.revision.Add(1)
}

// oldestNeeded returns the time up to which entries say nothing, because all logins from before have ended.
func (e *endedLogins) oldestNeeded() uint64 {
	return max(e.Version(allLogins), uint64(max(0, e.now().Add(-maxLifetime).UnixMilli())))
}

// trim drops the entries that say nothing. If the list is still too long, it replaces the older half with one
// entry that ends all logins of that time. A logout is therefore never forgotten.
func (e *endedLogins) trim() {
	times := map[string]uint64{}
	for key := range e.All() {
		if key != allLogins {
			times[key] = e.Version(key)
		}
	}
	oldest := e.oldestNeeded()
	needed := slices.DeleteFunc(slices.Sorted(maps.Values(times)), func(time uint64) bool { return time <= oldest })
	if len(needed) >= e.limit {
		oldest = needed[len(needed)-e.limit/2-1]
		// Merge cannot fail, because the entry is well-formed.
		_, _ = e.Map.Merge(crdt.Entry{Key: allLogins, Version: oldest, Value: []byte{1}}.Append(nil))
	}
	for key, time := range times {
		if time <= oldest {
			e.Drop(key)
		}
	}
}
