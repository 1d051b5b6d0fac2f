package issuance

import (
	"crypto/sha256"
	"encoding/hex"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/meshgw/meshgw/internal/state/crdt"
)

// MaxNames is for how many names there is room, those of the last three months included: their
// certificates are kept until they expire. No order begins for more.
const MaxNames = 50_000

const (
	maxCertificate = 128 << 10
	maxBytes       = MaxNames * 6 << 10 // a certificate with its chain and key takes about 4 KB
	maxDeleted     = 2 * MaxNames       // ForgetReplaced deletes a record for each name at once
	maxKey         = 320                // a host name has up to 253 bytes

	// partSize is the size of one part of an exchange. It equals gossip.PartSize.
	partSize  = 8 << 20
	maxPushed = 64 // records that are sent one by one; peers fetch more at once, as after a start

	costlyEntries = 2000 // records from which a comparison of summaries costs more than a certificate
)

// Kinds of records. A key is the authority, the kind and a name: a mesh that changes its
// authority starts anew, and nodes with different ones do not disturb each other.
const (
	accountKind     = "account"
	certificateKind = "certificate"
	orderKind       = "order"
	scopeKind       = "scope" // a node's Scope
)

// IsFull reports whether there is no room for the certificates of further names. It says so before
// the bounds of the records are reached, because other nodes may begin orders at the same time.
func (s *Store) IsFull() bool {
	entries, bytes := s.records.Size()
	return entries >= 2*MaxNames || bytes >= maxBytes/10*9
}

// Store has the certificates of the mesh, their keys, the account at the authority, and the
// last order for each name. It is replicated: it implements gossip.State. A Store is safe for
// concurrent use.
type Store struct {
	records *crdt.Map
	// prefix begins the keys of this authority's records.
	prefix  string
	changed func()
	pieces  pieces

	watch    func(key string) // may be nil
	received atomic.Uint64    // bytes

	mu           sync.Mutex // guards the rest: decoded records of this authority
	certificates map[string]Life
	renewed      map[string]struct{} // names whose certificate has changed since the last call of Renewed
	orders       map[string]Order
	scopes       map[string]Scope     // replaced as a whole
	seen         map[string]time.Time // when each node was last seen
	agenda       agenda
	recent       recentOrders

	ends atomic.Pointer[ends] // nil until Clean is called
}

// NewStore returns an empty Store for the authority with this directory URL. changed is called
// after records of other nodes have arrived; it must not block.
func NewStore(directory string, changed func()) *Store {
	sum := sha256.Sum256([]byte(directory))
	s := &Store{
		prefix:       hex.EncodeToString(sum[:8]) + "/",
		changed:      changed,
		certificates: map[string]Life{},
		renewed:      map[string]struct{}{},
		orders:       map[string]Order{},
		scopes:       map[string]Scope{},
		seen:         map[string]time.Time{},
	}
	bounds := crdt.Bounds{
		Entries: 3 * MaxNames,
		Graves:  maxDeleted,
		Key:     maxKey,
		Value:   maxCertificate,
		Bytes:   maxBytes,
	}
	s.records = crdt.NewMap(bounds, s.check)
	return s
}

// Digest implements gossip.State.
func (s *Store) Digest() []byte { return s.records.Summary() }

// Delta implements gossip.State.
func (s *Store) Delta(digest []byte) ([]byte, error) {
	s.received.Add(uint64(len(digest)))
	return s.records.Missing(digest, partSize)
}

// Received returns the bytes of the changes and summaries that Merge and Delta were called with.
func (s *Store) Received() uint64 { return s.received.Load() }

// IsCostlyToRepair tells package gossip to wait for changes that are on their way, before it compares summaries.
func (s *Store) IsCostlyToRepair() bool {
	entries, _ := s.records.Size()
	return entries >= costlyEntries
}

// Changes implements gossip.State.
func (s *Store) Changes(limit int) (data []byte, oversized bool) {
	if s.records.SkipChanges(maxPushed) {
		return nil, true
	}
	return s.pieces.next(s.records, limit, s.allJoinPieces())
}

// Merge implements gossip.State.
func (s *Store) Merge(data []byte) error {
	s.received.Add(uint64(len(data)))
	data, err := s.pieces.join(data)
	if err != nil {
		return err
	}
	return s.merge(data, nil)
}

// merge merges the records for which keep returns true. keep may be nil.
func (s *Store) merge(data []byte, keep func(crdt.Entry) bool) error {
	changed, err := s.records.MergeIf(data, keep)
	s.mu.Lock()
	for _, key := range changed {
		s.load(key)
	}
	s.mu.Unlock()
	if len(changed) > 0 {
		s.changed()
	}
	return err
}

// Snapshot encodes the Store for Restore, with all keys in clear.
func (s *Store) Snapshot() []byte {
	data, _ := s.records.Missing(nil, 0) // a nil summary is always valid
	return data
}

// CheckSnapshot is crdt.Map.CheckSnapshot for the records.
func (s *Store) CheckSnapshot(data []byte) error { return s.records.CheckSnapshot(data) }

// Restore loads a Snapshot.
func (s *Store) Restore(data []byte) error { return s.merge(data, nil) }

// RestoreRecords is like Restore, and also returns the sorted keys of the records in snapshot.
func (s *Store) RestoreRecords(snapshot []byte) (keys []string, err error) {
	err = s.merge(snapshot, func(e crdt.Entry) bool {
		keys = append(keys, e.Key)
		return true
	})
	slices.Sort(keys)
	return slices.Compact(keys), err
}

// AppendRecord appends the record of a key to a snapshot, unless the Store has no such record.
func (s *Store) AppendRecord(snapshot []byte, key string) []byte {
	return s.records.AppendEntry(snapshot, key)
}

// Watch has changed called with the key of each record that is written, deleted or dropped. It must be called before
// the Store is used. changed must not use the Store.
func (s *Store) Watch(changed func(key string)) { s.watch = changed }

// load decodes the record of a key after it has changed. The caller holds s.mu.
func (s *Store) load(key string) {
	if s.watch != nil {
		s.watch(key)
	}
	rest, own := strings.CutPrefix(key, s.prefix)
	if !own {
		return
	}
	value, ok := s.records.Get(key)
	switch kind, name, _ := strings.Cut(rest, "/"); kind {
	case certificateKind:
		loadInto(s.certificates, name, value, ok)
		s.renewed[name] = struct{}{}
		s.updateAgenda(name)
	case orderKind:
		loadInto(s.orders, name, value, ok)
		s.updateAgenda(name)
		s.recent.update(name, s.orders[name])
	case scopeKind:
		s.scopes = maps.Clone(s.scopes)
		loadInto(s.scopes, name, value, ok)
	}
}

func loadInto[T any](all map[string]T, name string, value []byte, ok bool) {
	v, err := decode[T](value)
	if !ok || err != nil {
		delete(all, name)
		return
	}
	all[name] = v
}

func (s *Store) key(kind, name string) string { return s.prefix + kind + "/" + name }

// put writes a record and returns whether its value is new. The caller holds s.mu.
func (s *Store) put(kind, name string, value []byte) (changed bool) {
	key := s.key(kind, name)
	changed = s.records.Put(key, 0, value)
	if changed {
		s.load(key)
	}
	return changed
}

// Certificates returns the lives of the certificates by name, expired ones too.
func (s *Store) Certificates() map[string]Life {
	s.mu.Lock()
	defer s.mu.Unlock()
	return maps.Clone(s.certificates)
}

// Certificate returns the certificate of a name.
func (s *Store) Certificate(name string) (c Certificate, ok bool) {
	value, ok := s.records.Get(s.prefix + certificateKind + "/" + name)
	if !ok {
		return c, false
	}
	c, err := decode[Certificate](value)
	return c, err == nil
}

// Renewed returns the names whose certificate is new, has changed or is gone since the last call.
func (s *Store) Renewed() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	names := slices.Collect(maps.Keys(s.renewed))
	s.renewed = map[string]struct{}{}
	return names
}

// Failures returns how many orders for name the authority has refused since the last success.
func (s *Store) Failures(name string) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.orders[name].Failures
}

// Ordering reports whether a node is ordering a certificate for name.
func (s *Store) Ordering(name string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.orders[name].Running
}

// Begin records that self orders a certificate for name now. It returns the start, which
// identifies the order, and false if the order is not due any more.
func (s *Store) Begin(now time.Time, view View, name string) (begun time.Time, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.begin(now, view, name)
}

// begin is Begin for a caller that holds s.mu.
func (s *Store) begin(now time.Time, view View, name string) (begun time.Time, ok bool) {
	at, own := s.due(now, view, name)
	at = later(at, s.heldUntil(now, view, s.limits(now), name))
	if !own || at.After(now) {
		return time.Time{}, false
	}
	begun = now.UTC().Round(0)
	last := s.order(now, name)
	o := Order{Node: view.Self, Begun: begun, Running: true, Failures: last.Failures, Unreached: last.Unreached}
	if s.isNew(name) {
		o.Requested = last.Requested
	}
	s.put(orderKind, name, encode(o))
	return begun, true
}

// Abandon ends the orders of self that are not in progress there: a restart has interrupted them.
// The node that has the name now would wait for their result. It returns whether there was one.
func (s *Store) Abandon(self string, inProgress func(name string) bool) (changed bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for name, o := range s.recent.orders {
		if o.Running && o.Node == self && !inProgress(name) {
			ended := Order{Node: self, Failures: o.Failures, Unreached: o.Unreached, Requested: o.Requested}
			s.put(orderKind, name, encode(ended))
			changed = true
		}
	}
	return changed
}

// Succeed records the certificate of an order.
func (s *Store) Succeed(self, name string, c Certificate) {
	s.mu.Lock()
	defer s.mu.Unlock()
	// The certificate is written first, so that it is on its way before other nodes see that the order has ended.
	s.put(certificateKind, name, encode(c))
	s.put(orderKind, name, encode(Order{Node: self, Begun: c.Ordered}))
}

// Fail records that an order has failed. It returns when the next one is due.
func (s *Store) Fail(now time.Time, self, name string, begun time.Time, f Failure) (retry time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	last := s.orders[name]
	o := Order{
		Node:      self,
		Begun:     begun,
		Failures:  last.Failures,
		Problem:   f.Problem,
		Limit:     f.Limit,
		Account:   f.Account,
		Requested: last.Requested,
	}
	retry = earlier(f.Retry, now.Add(maxHoldOff))
	switch {
	case f.Limit != NoLimit && retry.After(now): // the authority says when, and the name is not at fault
	case f.Refused:
		o.Failures++
		o.Parked = !o.Requested.IsZero()
		retry = later(retry, now.Add(f.wait(o)))
	default:
		o.Unreached = last.Unreached + 1
		retry = later(retry, now.Add(f.wait(o)))
	}
	o.Retry = retry.UTC().Round(time.Second)
	s.put(orderKind, name, encode(o))
	return o.Retry
}

// RetryNow ends the waits after failures, because the operator has removed the cause. Those for
// rate limits stay.
func (s *Store) RetryNow() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for name, o := range s.orders {
		if o.Problem != "" && o.Limit == NoLimit {
			o.Retry = time.Time{}
			o.Account = false // a name that waits for a handshake would keep reporting it
			s.put(orderKind, name, encode(o))
		}
	}
}

// RetryUnreached ends the waits of the orders with which self could not reach the authority.
func (s *Store) RetryUnreached(self string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for name, o := range s.orders {
		if o.Node == self && o.Unreached > 0 && !o.Retry.IsZero() {
			o.Retry = time.Time{}
			s.put(orderKind, name, encode(o))
		}
	}
}

// RetryName is like RetryNow for one name. A name on demand needs no further handshake, and the application is asked
// again about a renewal that it has refused.
func (s *Store) RetryName(now time.Time, name string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if c, ok := s.Certificate(name); ok && c.Refused {
		c.Renew = now.UTC().Round(0)
		s.put(certificateKind, name, encode(c))
	}
	o := s.orders[name]
	if o.Problem == "" {
		return
	}
	o.Parked = false
	if o.Limit == NoLimit {
		o.Retry = time.Time{}
	}
	s.put(orderKind, name, encode(o))
}

// LatestRenewal returns when a certificate is renewed whatever the authority says: some suggest times up to
// the end, which leaves none for another try.
func (l Life) LatestRenewal() time.Time { return l.Until.Add(-l.Until.Sub(l.From) / 5) }

// SetRenewal changes when the certificate of name that has this life is renewed: LatestRenewal at the
// latest. If there is a newer one already, nothing changes.
func (s *Store) SetRenewal(name string, life Life, at time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	at = earlier(at, life.LatestRenewal())
	if c, ok := s.Certificate(name); ok && c.Ordered.Equal(life.Ordered) && !c.Renew.Equal(at) {
		c.Renew = at
		s.put(certificateKind, name, encode(c))
	}
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}
