package node

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/rs/zerolog"
	"google.golang.org/protobuf/encoding/protowire"
	"pgregory.net/rapid"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/failover"
	"github.com/meshgw/meshgw/gossip/retiredkeys"
	"github.com/meshgw/meshgw/internal/state/crdt"
	"github.com/meshgw/meshgw/internal/state/owned"
	"github.com/meshgw/meshgw/internal/state/rotating"
	"github.com/meshgw/meshgw/internal/state/saved"
	"github.com/meshgw/meshgw/node/audit"
	"github.com/meshgw/meshgw/node/availability"
	"github.com/meshgw/meshgw/node/bans"
	"github.com/meshgw/meshgw/node/certificates"
	"github.com/meshgw/meshgw/node/certificates/issuance"
	"github.com/meshgw/meshgw/node/endpointsets"
	"github.com/meshgw/meshgw/node/enroll"
	"github.com/meshgw/meshgw/node/health"
	"github.com/meshgw/meshgw/node/limits"
	"github.com/meshgw/meshgw/node/limits/archive"
	"github.com/meshgw/meshgw/node/limits/books"
	"github.com/meshgw/meshgw/node/members"
	"github.com/meshgw/meshgw/node/members/roster"
	"github.com/meshgw/meshgw/node/routes/meshroutes"
	"github.com/meshgw/meshgw/node/routes/trials"
	"github.com/meshgw/meshgw/node/secrets"
	"github.com/meshgw/meshgw/node/settings"
	"github.com/meshgw/meshgw/node/tenants"
	"github.com/meshgw/meshgw/node/tokens"
	"github.com/meshgw/meshgw/quota"
	"github.com/meshgw/meshgw/quota/billing"
	"github.com/meshgw/meshgw/quota/ledger"
	"github.com/meshgw/meshgw/quota/statement"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/endpointset"
	"github.com/meshgw/meshgw/routetable/replica"
	"github.com/meshgw/meshgw/routetable/trial"
	_ "github.com/meshgw/meshgw/test/fixedseed"
)

// A generator makes the replicas of one state, and changes them.
type generator struct {
	// empty returns the empty replica of a node. If it is nil, emptyRows has the replica.
	empty func(node testNode) saved.Row
	// write makes one random change, as the node would.
	write func(t *rapid.T, node testNode, state saved.RowState)
}

// testNode is a machine. Its replacement has the same name and another ID.
type testNode struct{ name, id string }

func TestWhateverAStateWritesAnEmptyReplicaReads(t *testing.T) {
	t.Parallel()
	cfg := configWithACME(t)
	foundMesh(t, &cfg)
	all := generators()
	var rows []saved.Row
	whileRunning(t, cfg, func(n *Node) {
		rows = n.States().Replicated()
		all["node-keys"] = pinsGenerator(t, n, cfg)
	})
	for _, row := range rows {
		t.Run(row.Name, func(t *testing.T) {
			t.Parallel()
			g, ok := all[row.Name]
			if !ok {
				t.Fatalf("add the state %s to generators", row.Name)
			}
			if row.Backup == saved.BackedUp || g.empty == nil {
				g.empty = fromEmptyRows(t, row.Name)
			}
			hasWritten := false
			rapid.Check(t, func(t *rapid.T) { hasWritten = g.play(t) || hasWritten })
			if !hasWritten {
				t.Error("the generator has never changed the state")
			}
		})
	}
}

func fromEmptyRows(t *testing.T, state string) func(testNode) saved.Row {
	t.Helper()
	if emptyRows[state] == nil {
		t.Fatalf("add the state %s to emptyRows", state)
	}
	return func(node testNode) saved.Row { return emptyRows[state](node.name) }
}

// play lets nodes write, fetch from each other and lose their disks. It checks the round trip after each change.
func (g generator) play(t *rapid.T) (hasWritten bool) {
	nodes := []testNode{{"a", "a0"}, {"b", "b0"}}
	rows := []saved.Row{g.empty(nodes[0]), g.empty(nodes[1])}
	anyNode := rapid.IntRange(0, len(nodes)-1)
	replacements := 0
	t.Repeat(map[string]func(*rapid.T){
		"write": func(t *rapid.T) {
			i := anyNode.Draw(t, "node")
			before := rows[i].State.Digest()
			g.write(t, nodes[i], rows[i].State)
			hasWritten = hasWritten || !bytes.Equal(before, rows[i].State.Digest())
			g.checkRoundTrip(t, rows[i])
		},
		"fetch": func(t *rapid.T) {
			i := anyNode.Draw(t, "node")
			fetchState(t, rows[i].State, rows[1-i].State, rows[i].State.Digest())
			g.checkRoundTrip(t, rows[i])
		},
		"replace": func(t *rapid.T) {
			i := anyNode.Draw(t, "node")
			replacements++
			nodes[i].id = fmt.Sprint(nodes[i].name, replacements)
			rows[i] = g.empty(nodes[i])
		},
	})
	return hasWritten
}

func (g generator) checkRoundTrip(t *rapid.T, row saved.Row) {
	reader := testNode{"reader", "reader0"}
	fetched := g.empty(reader)
	fetchState(t, fetched.State, row.State, nil)
	if !bytes.Equal(digestOfEntries(fetched.State), digestOfEntries(row.State)) {
		t.Fatal("a replica with the result of Delta(nil) has other entries")
	}
	fetched = g.empty(reader)
	fetchState(t, fetched.State, row.State, fetched.State.Digest())
	if !bytes.Equal(fetched.State.Digest(), row.State.Digest()) {
		t.Fatal("a new node has another digest")
	}
	if row.File == nil && row.Snapshot == nil && row.OpenSnapshot == nil {
		return
	}
	restored := g.empty(reader)
	snapshot := snapshotOf(t, row)
	if restored.Check != nil {
		mustSucceed(t, restored.Check(snapshot))
	}
	if err := restored.Load(snapshot); err != nil {
		t.Fatalf("load the snapshot: %v", err)
	}
	if !bytes.Equal(restored.State.Digest(), row.State.Digest()) {
		t.Fatal("a restored node has another digest")
	}
}

// digestOfEntries leaves out the seen writes of a tracked map, which only a peer with such a digest gets.
func digestOfEntries(state saved.RowState) []byte {
	digest := state.Digest()
	const fieldSummary = 2 // begins a short digest of package crdt
	if field, kind, size := protowire.ConsumeField(digest); field == fieldSummary && kind == protowire.BytesType {
		return digest[:size]
	}
	return digest
}

func fetchState(t *rapid.T, to, from saved.RowState, digest []byte) {
	delta, err := from.Delta(digest)
	if err == nil && delta != nil {
		err = to.Merge(delta)
	}
	mustSucceed(t, err)
}

func mustSucceed(t *rapid.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// Few keys and values make the nodes write the same entries.
var (
	anyKey   = rapid.SampledFrom([]string{"x", "y"})
	anyValue = rapid.IntRange(1, 2)
)

// generators has a generator for each replicated state.
func generators() map[string]generator {
	ofOwnedMap := generator{write: writeOwned(func(key string, value int) (string, owned.Value) {
		return key, owned.Value{Content: fmt.Append(nil, value)}
	})}
	return map[string]generator{
		meshroutes.StateName:   {write: writeRoutes},
		limits.StateName:       {write: writeUsage},
		books.LedgerState:      {write: writeLedger},
		books.HeadingsState:    {write: writeHeading},
		books.StatementsState:  {write: writeClosedMonth},
		audit.StateName:        {write: writeAuditRecord},
		bans.StateName:         {write: writeBan},
		endpointsets.StateName: {write: writeOwned(endpointSetEntry)},
		secrets.StateName:      ofOwnedMap,
		tenants.StateName:      ofOwnedMap,
		"maintenance":          ofOwnedMap,
		"endpoint-drains":      ofOwnedMap,
		"region-drains":        ofOwnedMap,
		"cache-purges":         ofOwnedMap,
		certificates.StateName: {write: writeCertificate},
		"on-demand":            {write: writePlain},
		"logouts":              {write: writeDated},
		"login-keys":           {write: writeDated},
		ticketKeysState: {write: writeDated, empty: func(testNode) saved.Row {
			return rotating.New(rotating.Config{Lifetime: time.Hour, Now: time.Now}).Row()
		}},
		tokens.StateName: {write: ofOwnedMap.write, empty: func(testNode) saved.Row {
			return tokens.New(tokens.Config{Now: time.Now}).Row()
		}},
		"retired-keys": {write: writeRetiredKey, empty: func(testNode) saved.Row { return newRetiredKeys().Row() }},
		availability.RotationState: {write: writePlain, empty: func(testNode) saved.Row {
			return saved.Row{State: availability.NewRotation().Requests()}
		}},
		members.StateName: {write: writeReport, empty: func(node testNode) saved.Row {
			return saved.Row{State: roster.New(node.id, 1)}
		}},
		health.StateName: {write: writeHealth, empty: func(node testNode) saved.Row {
			return saved.Row{State: health.New(node.id, 1, "eu")}
		}},
		trials.StateName: {write: writeTrial, empty: func(node testNode) saved.Row {
			return saved.Row{State: trial.NewSet(node.id, 1)}
		}},
	}
}

// as returns the state with its concrete type.
func as[T any](t *rapid.T, state saved.RowState) T {
	concrete, ok := state.(T)
	if !ok {
		t.Fatalf("the state has the type %T", state)
	}
	return concrete
}

func writeAuditRecord(t *rapid.T, node testNode, state saved.RowState) {
	key := fmt.Sprintf("%s/%016x%016x", anyKey.Draw(t, "role"), time.Now().UnixNano(), anyValue.Draw(t, "number"))
	entry := crdt.Entry{Key: key, Version: 1, Value: fmt.Appendf(nil, `{"node": %q}`, node.name)}
	mustSucceed(t, state.Merge(entry.Append(nil)))
}

func writeRoutes(t *rapid.T, _ testNode, state saved.RowState) {
	store := as[*replica.Store](t, state)
	name := anyKey.Draw(t, "route")
	edit := replica.Edit{Spec: &routetable.Spec{}, At: time.Now()}
	if rapid.Bool().Draw(t, "deletes") {
		edit.Delete = []string{"route/" + name}
	} else {
		edit.Spec.Routes = []routetable.Route{{
			Name:    name,
			Match:   []routetable.Match{{PathPrefix: "/" + name}},
			Respond: &routetable.Respond{Status: 200 + anyValue.Draw(t, "status")},
		}}
	}
	if prepared, err := store.Prepare(edit); err == nil { // a missing route cannot be deleted
		mustSucceed(t, store.Commit(prepared))
	}
}

// writeUsage adds a record of a long quota. Monthly counts are only in the ledger.
func writeUsage(t *rapid.T, node testNode, state saved.RowState) {
	limit := &quota.Limit{Name: "calls"}
	as[*limits.State](t, state).AddRecords([]quota.Record{{
		Key:         new(quota.Secret).KeyAt(limit, []byte(anyKey.Draw(t, "tenant")), time.Now()),
		Limit:       limit.RecordID(),
		Home:        limits.NodeID(node.id),
		Incarnation: 1,
		Charged:     int64(rapid.IntRange(1, 1000).Draw(t, "charged")),
		At:          time.Now().Truncate(time.Second),
	}})
}

// writeLedger lets a new process count, and take any of the steps that change a ledger.
func writeLedger(t *rapid.T, node testNode, state saved.RowState) {
	now := ledger.Now{Wall: time.Now()}
	month := billing.MonthAt(now.Wall)
	id := ledger.ProcessID(rand.Uint64() | 1)
	l := ledger.New(ledger.Process{ID: id, Node: uint64(limits.NodeID(node.id)), Name: node.name}, 8)
	all, err := state.Delta(nil)
	mustSucceed(t, errors.Join(err, l.Restore(now, all)))
	entries := []ledger.Entry{{
		Slot:   ledger.Slot{Key: rapid.Uint64Range(1, 12).Draw(t, "key"), Reset: int64(anyValue.Draw(t, "reset") - 1)},
		Limit:  1,
		Amount: rapid.Int64Range(-2, 1000).Draw(t, "amount"),
	}}
	l.Beat(now)
	l.Seal(now, month, entries)
	switch rapid.IntRange(0, 4).Draw(t, "step") {
	case 1:
		now.Elapsed = time.Minute
		l.Fold(now)
	case 2:
		l.Stop(now)
	case 3:
		entries[0].Amount = 5000
		l.Open(map[billing.Month][]ledger.Entry{month: entries})
	case 4:
		change, err := l.ExtraChange(now, month, entries[0].Key, int64(anyValue.Draw(t, "extra")))
		mustSucceed(t, errors.Join(err, l.Merge(now, change)))
	}
	mustSucceed(t, state.Merge(l.Snapshot(now)))
}

func anyHeading(t *rapid.T, month billing.Month) statement.Heading {
	terms := billing.Terms{Tenant: anyKey.Draw(t, "tenant"), Limit: "calls", Quota: int64(anyValue.Draw(t, "quota"))}
	terms.From, terms.Until = month.Start().Unix(), (month + 1).Start().Unix()
	return statement.Heading{Terms: terms, Key: 1}
}

func writeHeading(t *rapid.T, _ testNode, state saved.RowState) {
	month := billing.MonthAt(time.Now())
	writer := books.New(time.Now)
	writer.Note(1, anyHeading(t, month).Terms)
	_, err := writer.Sheet(month, nil) // seals the terms
	mustSucceed(t, errors.Join(err, state.Merge(writer.Headings().File().Snapshot())))
}

func writeClosedMonth(t *rapid.T, _ testNode, state saved.RowState) {
	sheet := statement.NewSheet(billing.MonthAt(time.Now()) - 1 - billing.Month(anyValue.Draw(t, "age")))
	sheet.Add(anyHeading(t, sheet.Month), int64(anyValue.Draw(t, "since")))
	sheet.Sums[ledger.Slot{Key: 1}] = int64(anyValue.Draw(t, "used"))
	mustSucceed(t, as[*archive.Archive](t, state).Add(sheet))
}

func writeBan(t *rapid.T, node testNode, state saved.RowState) {
	now := time.Now()
	list := bans.NewList() // only a node with a disk can prepare its own changes
	if entries, _ := state.Delta(nil); entries != nil {
		mustSucceed(t, list.Merge(now, entries))
	}
	network := netip.MustParsePrefix(fmt.Sprintf("192.0.2.%d/32", anyValue.Draw(t, "address")))
	_, change := list.PrepareRemove(now, network)
	if change == nil || rapid.Bool().Draw(t, "renews") {
		var err error
		change, err = list.PreparePut(now, bans.Ban{Prefix: network, For: time.Hour, Left: time.Hour, Node: node.name, At: now})
		mustSucceed(t, err)
	}
	mustSucceed(t, state.Merge(change))
}

func endpointSetEntry(key string, value int) (string, owned.Value) {
	address := endpointset.Address{Host: fmt.Sprint("host", value), Port: 80}
	name, v, _ := endpointset.Entry(key, endpointset.Part{Region: "eu", Addresses: []endpointset.Address{address}})
	return name, v
}

// writeOwned returns the write of a saved.Map.
func writeOwned(entry func(key string, value int) (string, owned.Value)) func(*rapid.T, testNode, saved.RowState) {
	return func(t *rapid.T, _ testNode, state saved.RowState) {
		values := as[interface{ Values() *owned.Map }](t, state).Values()
		key, value := entry(anyKey.Draw(t, "key"), anyValue.Draw(t, "value"))
		change := values.PrepareClear(time.Now(), key)
		if rapid.Bool().Draw(t, "puts") {
			change = values.PrepareSet(time.Now(), key, value.Content)
		}
		mustSucceed(t, state.Merge(change))
	}
}

// writePlain is the write of a state that embeds a crdt.Map.
func writePlain(t *rapid.T, _ testNode, state saved.RowState) {
	entries := as[interface {
		Put(key string, floor uint64, value []byte) bool
		Delete(key string)
	}](t, state)
	if key := anyKey.Draw(t, "key"); rapid.Bool().Draw(t, "puts") {
		entries.Put(key, 0, fmt.Appendf(nil, `{"id":%d}`, anyValue.Draw(t, "value")))
	} else {
		entries.Delete(key)
	}
}

// writeDated is the write of a state whose versions are times.
func writeDated(t *rapid.T, _ testNode, state saved.RowState) {
	entry := crdt.Entry{
		Key:     fmt.Sprintf("%-12s", anyKey.Draw(t, "key")),
		Version: uint64(time.Now().UnixMilli()),
		Value:   bytes.Repeat([]byte{byte(anyValue.Draw(t, "value"))}, 32),
	}
	mustSucceed(t, state.Merge(entry.Append(nil)))
}

func writeCertificate(t *rapid.T, node testNode, state saved.RowState) {
	store := as[*issuance.Store](t, state)
	name := anyKey.Draw(t, "name") + ".example"
	now := time.Now()
	end := now.Add(time.Hour)
	switch rapid.IntRange(0, 3).Draw(t, "change") {
	case 0:
		store.SetAccount(time.Now(), "account-of-"+node.id)
	case 1:
		life := issuance.Life{From: now, Until: end, Renew: end, Ordered: now}
		store.Succeed(node.name, name, issuance.Certificate{Life: life})
	case 2:
		store.SetRevoked(now, name, issuance.Replaced{At: now}, "")
	default:
		store.ForgetReplaced()
	}
}

func newRetiredKeys() *retiredkeys.List {
	return retiredkeys.New(retiredkeys.Config{Now: time.Now, Push: func(string) {}})
}

func writeRetiredKey(t *rapid.T, _ testNode, state saved.RowState) {
	list := newRetiredKeys()
	key := bytes.Repeat([]byte(anyKey.Draw(t, "key")), 32)
	list.Retire(key)
	if rapid.Bool().Draw(t, "reinstates") {
		list.Reinstate(key)
	}
	fetchState(t, state, list.Row().State, nil)
}

func writeReport(t *rapid.T, node testNode, state saved.RowState) {
	reports := as[*roster.Roster](t, state)
	if all := reports.Nodes(); len(all) > 0 && rapid.Bool().Draw(t, "deletes") {
		reports.Delete(all[0].ID)
		return
	}
	reports.SetSelf(roster.Report{ID: node.id, Incarnation: 1, Name: node.name, Weight: anyValue.Draw(t, "weight")})
}

func writeHealth(t *rapid.T, _ testNode, state saved.RowState) {
	reports := as[*health.State](t, state)
	upstream := anyKey.Draw(t, "upstream")
	if rapid.Bool().Draw(t, "is a verdict") {
		reports.SetVerdicts([]failover.Verdict{{Upstream: upstream, URL: "http://service", Open: true}})
	} else {
		reports.SetLoads([]failover.Load{{Upstream: upstream, Demand: float64(anyValue.Draw(t, "demand"))}})
	}
}

func writeTrial(t *rapid.T, node testNode, state saved.RowState) {
	set := as[*trial.Set](t, state)
	next := &trial.Trial{
		Number:  uint64(anyValue.Draw(t, "number")),
		Node:    node.name,
		Seed:    "0123456789abcdef0123456789abcdef",
		Changes: []trial.Change{{Kind: "route", Name: "x", Before: "1"}},
		Steps:   []trial.Share{1},
	}
	switch rapid.IntRange(0, 2).Draw(t, "change") {
	case 0:
		mustSucceed(t, set.Begin(next))
	case 1:
		set.SetNodeState(next.Ref(), trial.NodeState{Node: node.name, Holds: true})
	default:
		set.Forget(next.Ref())
	}
}

// pinsGenerator lets machines join a running node. A replica accepts only the pins that a pinned node has signed, so
// the empty replica has the founder's pin, as it has after "meshgw join".
func pinsGenerator(t *testing.T, n *Node, cfg settings.Config) generator {
	t.Helper()
	rows := n.States().Replicated()
	row := rows[slices.IndexFunc(rows, func(row saved.Row) bool { return row.Name == "node-keys" })]
	founded := row.TakeSnapshot().Data
	var joins [][]byte
	for _, name := range []string{"x", "y"} {
		joinMachine(t, n, name)
		joins = append(joins, entriesOf(t, row))
	}
	return generator{
		empty: func(testNode) saved.Row {
			enrollment, err := enroll.New(&cfg, time.Now, zerolog.Nop())
			if err != nil {
				panic(err)
			}
			empty := enrollment.Part().States[0]
			if err := empty.Load(founded); err != nil {
				panic(err)
			}
			return empty
		},
		write: func(t *rapid.T, _ testNode, state saved.RowState) {
			mustSucceed(t, state.Merge(joins[rapid.IntRange(0, len(joins)-1).Draw(t, "join")]))
		},
	}
}

// joinMachine has a running node pin the keys of a machine, which never starts.
func joinMachine(t *testing.T, n *Node, name string) {
	t.Helper()
	var invitation api.Invitation
	answer := askNode(t, n.addresses.All().Admin+"/v1/features/enrollment/invite", "{}")
	answerErr := json.Unmarshal([]byte(answer), &invitation)
	token, tokenErr := enroll.ParseToken(invitation.Token)
	id, idErr := enroll.NewIdentity()
	if err := errors.Join(answerErr, tokenErr, idErr); err != nil {
		t.Fatal(err)
	}
	if _, err := enroll.Redeem(t.Context(), enroll.DialTCP, token, name, id); err != nil {
		t.Fatal(err)
	}
}

// snapshotOf returns what a backup has of a state.
func snapshotOf(t *rapid.T, row saved.Row) (data []byte) {
	t.Helper()
	if row.OpenSnapshot == nil {
		return row.TakeSnapshot().Data
	}
	stream, err := row.OpenSnapshot()
	mustSucceed(t, err)
	defer stream.Close()
	for _, part := range stream.Parts {
		content, err := io.ReadAll(part)
		mustSucceed(t, err)
		data = append(data, content...)
	}
	return data
}
