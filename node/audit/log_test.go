package audit_test

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/state/crdt"
	"github.com/meshgw/meshgw/internal/state/datadir"
	"github.com/meshgw/meshgw/internal/state/saved"
	"github.com/meshgw/meshgw/node/audit"
)

const day = 24 * time.Hour

// node is a Log with its directory and its clock. It never runs the loops of the part, so a restart is a crash.
type node struct {
	*audit.Log
	t    *testing.T
	path string
	dir  *datadir.Dir
	now  time.Time
}

func start(t *testing.T) *node {
	t.Helper()
	n := &node{t: t, path: t.TempDir(), now: time.Date(2027, 1, 10, 12, 0, 0, 0, time.UTC)}
	var err error
	if n.dir, err = datadir.Open(n.path, zerolog.Nop()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(n.dir.Close)
	n.restart()
	return n
}

func (n *node) restart() {
	n.t.Helper()
	var err error
	n.Log, err = audit.Open(audit.Config{
		Node: "a", Dir: n.dir, Log: zerolog.Nop(), Push: func() {},
		Now:     func() time.Time { return n.now },
		CatchUp: func(context.Context) []api.Unanswered { return nil },
	})
	if err != nil {
		n.t.Fatal(err)
	}
}

func (n *node) row() saved.Row { return n.Part().States[0] }

func (n *node) add(caller, role string, objects ...string) {
	n.t.Helper()
	if _, err := n.Add(api.AuditRecord{Caller: caller, Role: role, Address: "192.0.2.1", Objects: objects}); err != nil {
		n.t.Error(err)
	}
}

// callers returns the callers of the records on all pages.
func (n *node) callers(q api.AuditQuery) (callers []string) {
	for {
		page := n.List(n.t.Context(), q)
		for _, r := range page.Records {
			callers = append(callers, r.Caller)
		}
		if q.After = page.Next; q.After == "" {
			return callers
		}
	}
}

func (n *node) expect(q api.AuditQuery, want ...string) {
	n.t.Helper()
	if got := n.callers(q); !slices.Equal(got, want) {
		n.t.Errorf("%+v: got %q, want %q", q, got, want)
	}
}

func (n *node) merge(data []byte) {
	n.t.Helper()
	if err := n.row().State.Merge(data); err != nil {
		n.t.Fatal(err)
	}
}

// storedRecord returns a record in the stored format, which later releases must read.
func storedRecord(role string, at time.Time, caller string) []byte {
	value := fmt.Sprintf(`{"node":"b","caller":%q,"token_id":"3f9a1c07","role":%q,"address":"::1",`+
		`"call":"POST /v1/bans","status":200,"objects":["ban/192.0.2.0/24"]}`, caller, role)
	return crdt.Entry{Key: fmt.Sprintf("%s/%016x%016x", role, at.UnixNano(), 7), Version: 1, Value: []byte(value)}.Append(nil)
}

func TestAListSelectsByTimeCallerAndObjectOnAllPages(t *testing.T) {
	t.Parallel()
	n := start(t)
	n.add("old", "write", "tenant/acme")
	n.now = n.now.Add(8 * day)
	n.add("oncall:ann@example.com", "write", "route/shop", "upstream/shop")
	n.add("app", "tenants", "tenant/acme-2")
	var many []string
	for i := range 150 {
		many = append(many, fmt.Sprint("tenant/t", i), "tenant/t0")
	}
	n.add("oncall-2", "write", many...)

	for _, limit := range []int{0, 1, 2, 4} {
		n.expect(api.AuditQuery{Limit: limit}, "oncall-2", "app", "oncall:ann@example.com", "old")
		n.expect(api.AuditQuery{Limit: limit, Since: 7 * day}, "oncall-2", "app", "oncall:ann@example.com")
		n.expect(api.AuditQuery{Limit: limit, Object: "tenant/acme"}, "oncall-2", "old")
	}
	for _, by := range []string{"oncall", "oncall:ann@example.com", "oncall:ann@example.com@192.0.2.1"} {
		n.expect(api.AuditQuery{By: by}, "oncall:ann@example.com")
	}
	n.expect(api.AuditQuery{Object: "route"}, "oncall:ann@example.com")
	n.expect(api.AuditQuery{Object: "route/other"})
	if r := n.List(t.Context(), api.AuditQuery{}).Records[0]; len(r.Objects) != 100 || r.MoreObjects != 50 {
		t.Errorf("the record names %d objects and %d more", len(r.Objects), r.MoreObjects)
	}
}

func TestACrashLosesNoRecordThatWasAdded(t *testing.T) {
	t.Parallel()
	n := start(t)
	large := make([]string, 100) // so that the journal fills up
	for i := range large {
		large[i] = fmt.Sprintf("route/%0300d", i)
	}
	for round := 1; round <= 3; round++ {
		var all sync.WaitGroup
		for range 8 {
			all.Go(func() {
				for range 6 {
					n.add("ann", "write", large...)
				}
			})
		}
		all.Wait()
		if err := n.dir.Append("audit.journal.snapshot", []byte("\x00\x00\x01\x00 a write that was cut off")); err != nil {
			t.Fatal(err)
		}
		n.restart()
		if got := len(n.callers(api.AuditQuery{})); got != round*48 || len(n.dir.Damaged()) > 0 {
			t.Fatalf("got %d of %d records, and the damaged files %q", got, round*48, n.dir.Damaged())
		}
	}
}

func TestARecordThatCouldNotBeSavedIsListedAndSavedLater(t *testing.T) {
	t.Parallel()
	n := start(t)
	obstacle := filepath.Join(n.path, "audit.snapshot")
	if err := os.Mkdir(obstacle, 0o700); err != nil {
		t.Fatal(err)
	}
	if _, err := n.Add(api.AuditRecord{Caller: "ann", Role: "write"}); err == nil {
		t.Error("a record that is not on disk has no error")
	}
	n.expect(api.AuditQuery{}, "ann")
	if err := os.Remove(obstacle); err != nil {
		t.Fatal(err)
	}
	n.add("bob", "write")
	n.restart()
	n.expect(api.AuditQuery{}, "bob", "ann")
}

func TestRecordsEndAfter90DaysAndDoNotReturn(t *testing.T) {
	t.Parallel()
	n := start(t)
	first := n.now
	old := storedRecord("write", first, "old")
	n.merge(old)
	n.now = first.Add(90 * day)
	n.add("new", "write")
	page := n.List(t.Context(), api.AuditQuery{Object: "ban/192.0.2.0/24"})
	if len(page.Records) != 1 || !page.Begins.Equal(first) || page.Records[0].TokenID != "3f9a1c07" {
		t.Errorf("got %+v", page)
	}
	n.now = n.now.Add(time.Hour)
	n.merge(old)
	n.expect(api.AuditQuery{}, "new")
	n.restart()
	n.expect(api.AuditQuery{}, "new")
}

func TestReplicasKeepTheSameNewestRecordsOfEachRoleInAnyOrder(t *testing.T) {
	t.Parallel()
	const kept, surplus = 20_000, 500
	a, b := start(t), start(t)
	first := a.now.Add(-day)
	messages := make([][]byte, 41)
	r := rand.New(rand.NewPCG(1, 2))
	for i := range kept + surplus {
		m := r.IntN(len(messages))
		messages[m] = append(messages[m], storedRecord("tenants", first.Add(time.Duration(i)*time.Second), "app")...)
	}
	messages = append(messages, storedRecord("write", first.Add(-day), "ann"))
	for _, n := range []*node{a, b, a} {
		for _, m := range r.Perm(len(messages)) {
			n.merge(messages[m])
		}
	}
	if err := b.row().File.Save(); err != nil {
		t.Fatal(err)
	}
	b.restart()
	if !bytes.Equal(a.row().State.Digest(), b.row().State.Digest()) {
		t.Error("the replicas differ")
	}
	b.expect(api.AuditQuery{By: "ann"}, "ann")
	page := b.List(t.Context(), api.AuditQuery{})
	if len(page.BeginsByRole) != 1 || !page.BeginsByRole["tenants"].Equal(first.Add(surplus*time.Second)) {
		t.Errorf("the roles begin at %v", page.BeginsByRole)
	}
}

func TestAMalformedRecordIsRejected(t *testing.T) {
	t.Parallel()
	n := start(t)
	for key, value := range map[string]string{"write/7": "{}", "write/z": "{}", fmt.Sprintf("write/7%031x", 0): "["} {
		if n.row().State.Merge(crdt.Entry{Key: key, Version: 1, Value: []byte(value)}.Append(nil)) == nil {
			t.Errorf("%s with %s is accepted", key, value)
		}
	}
	n.expect(api.AuditQuery{})
}
