package formats_test

import (
	"fmt"
	"net/netip"
	"os"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/meshgw/meshgw/failover"
	"github.com/meshgw/meshgw/internal/state/crdt"
	"github.com/meshgw/meshgw/internal/state/owned"
	"github.com/meshgw/meshgw/node/bans"
	"github.com/meshgw/meshgw/node/members/roster"
	"github.com/meshgw/meshgw/routetable/endpointset"
	"github.com/meshgw/meshgw/test/repo"
)

// filled returns a struct in which every field is set, so that a field that is added to the struct
// reaches the codec. A string is set to the name of its field, and a number to the length of that name.
func filled[T any]() (value T) {
	var fill func(reflect.Value)
	fill = func(v reflect.Value) {
		for info, field := range v.Fields() {
			switch field.Kind() {
			case reflect.Struct:
				fill(field)
			case reflect.String:
				field.SetString(info.Name)
			case reflect.Bool:
				field.SetBool(true)
			default:
				field.Set(reflect.ValueOf(len(info.Name)).Convert(field.Type()))
			}
		}
	}
	fill(reflect.ValueOf(&value).Elem())
	return value
}

func (s *schema) replicatedMap(t *testing.T) {
	newMap := func() *crdt.Map {
		return crdt.NewMap(crdt.Bounds{Entries: 10, Graves: 10, Key: 10, Value: 10}, func(string, []byte) error { return nil })
	}
	m := newMap()
	m.Put("a", 5, []byte("x"))
	m.Put("b", 7, []byte("y"))
	m.Delete("b")
	changes, _ := m.Changes(1000)
	text := fmt.Sprintf(`records {key: "a" version: %d value: "x"} records {key: "b" version: %d deleted: true}`, m.Version("a"), m.Version("b"))
	other := newMap()
	_, err := other.Merge(s.expect(t, "Map", changes, text))
	must(t, err)
	if !reflect.DeepEqual(other.Summary(), m.Summary()) {
		t.Error("the replicas differ after the merge")
	}
	if digest := s.decode(t, "Map", m.Digest()); at(digest, "records", "key").String() != "a" || at(digest, "records", "sum").Uint() == 0 {
		t.Errorf("got the digest %v", digest)
	}
	if summary := at(s.decode(t, "Map", m.ShortDigest()), "summary").Bytes(); !reflect.DeepEqual(summary, m.Summary()) {
		t.Errorf("got the summary %x, want %x", summary, m.Summary())
	}
}

func (s *schema) trackedMap(t *testing.T) {
	newMap := func() *crdt.Map {
		return crdt.NewTrackedMap(crdt.Bounds{Entries: 10, Graves: 10, Key: 10, Value: crdt.PartSize}, func(string, []byte) error { return nil })
	}
	m, other := newMap(), newMap()
	m.Put("a", 5, make([]byte, crdt.PartSize))
	m.Put("b", 0, make([]byte, crdt.PartSize))
	m.Put("c", 0, make([]byte, crdt.PartSize)) // so that the keys are in more than one group
	other.Put("d", 0, nil)
	if len(at(s.decode(t, "Map", other.ShortDigest()), "seen_hashes").Bytes()) != 8 {
		t.Error("the digest has no hash of the seen writes")
	}
	delta, err := m.Delta(other.ShortDigest())
	must(t, err)
	for _, name := range []string{"Map", "Bans"} { // the state "bans" passes these fields on
		got := s.decode(t, name, delta)
		if at(got, "seen", "writer").Uint() != at(got, "records", "writer").Uint() || at(got, "seen", "newest").Uint() != 8 || at(got, "seen", "spans").Uint() != 3 ||
			at(got, "records", "number").Uint() == 0 || len(at(got, "groups").Bytes()) != len(other.Summary())/8 || !at(got, "partial").Bool() {
			t.Errorf("%s: got the seen writes %v", name, at(got, "seen"))
		}
	}
}

func (s *schema) bans(t *testing.T) {
	now, list := time.UnixMilli(5000), bans.NewList()
	must(t, list.Put(now, bans.Ban{Prefix: netip.MustParsePrefix("192.0.2.0/24"), For: time.Minute, Reason: "scrapes", By: "ann", Node: "a", At: now}))
	snapshot := s.decode(t, "Bans", list.Snapshot(now.Add(time.Second)))
	if at(snapshot, "records", "key").String() != "192.0.2.0/24" || at(snapshot, "remaining_ms").Uint() != 59_000 || at(snapshot, "saved_at").Uint() != 6000 {
		t.Errorf("got the snapshot %v", snapshot)
	}
	s.expect(t, "Ban", at(snapshot, "records", "value").Bytes(), `duration_ms: 60000 reason: "scrapes" by: "ann" node: "a" at: 5000`)

	later, restarted := now.Add(24*time.Hour), bans.NewList()
	list.Expire(later)
	must(t, restarted.Restore(later, list.Snapshot(later)))
	must(t, restarted.Put(later, bans.Ban{Prefix: netip.MustParsePrefix("192.0.2.0/24"), For: time.Hour}))
	snapshot = s.decode(t, "Bans", restarted.Snapshot(later))
	if at(snapshot, "horizon").Uint() != 65001 || at(snapshot, "seen", "lasts_ms").Uint() != 3_600_000 {
		t.Errorf("got %v", snapshot)
	}
}

func (s *schema) endpointSets(t *testing.T) {
	sets := endpointset.New()
	_, err := sets.Put(time.UnixMilli(5000), "cart.shop", endpointset.Part{
		Region: "eu", Source: "consul", Addresses: []endpointset.Address{{Host: "10.0.0.7", Port: 80}}, Lifetime: time.Minute, Keeper: "a", OnlyFor: "a",
	})
	must(t, err)
	snapshot := s.decode(t, "Map", sets.Snapshot())
	part := s.decode(t, "Owned", at(snapshot, "records", "value").Bytes())
	if at(snapshot, "records", "key").String() != "cart.shop/eu" || at(part, "source").String() != "consul" {
		t.Errorf("got %v with the value %v", snapshot, part)
	}
	s.expect(t, "EndpointSet", at(part, "content").Bytes(), `addresses: "10.0.0.7:80" lifetime_ms: 60000 keeper: "a" only_for: "a"`)

	secrets := owned.NewMap(owned.Bounds{Entries: 1, Key: 10, Content: 100, Bytes: 100}, nil)
	change, err := secrets.PrepareWrite(time.UnixMilli(5000), "key", owned.Value{Source: "vault", Content: []byte("new"), Previous: []byte("old")}, false)
	must(t, err)
	value := at(s.decode(t, "Map", change), "records", "value").Bytes()
	s.expect(t, "Owned", value, `source: "vault" content: "new" written_at: 5000 previous: "old"`)
}

func (s *schema) nodes(t *testing.T) {
	node := filled[roster.Report]()
	r := roster.New(node.ID, node.Incarnation)
	r.SetSelf(node)
	changes, _ := r.Changes(10_000)
	report := s.expect(t, "Node", at(s.decode(t, "Map", changes), "records", "value").Bytes(), `
		name: "Name" incarnation: 11 region: "Region" zone: "Zone" weight: 6 build: "Build" started_at: 9 phase: "Phase"
		listen_http: "HTTP" listen_https: "HTTPS" listen_mesh: "Mesh" listen_admin: "Admin" listen_gossip: "Gossip" listen_rpc: "RPC"
		listeners: "Listeners" authority: "Authority" limit_messages: 10
		load_cpu: 3 load_inflight: 8 load_requests_per_second: 17 load_descriptors: 11
		routes_version: 7 routes_digest: "Digest" routes_applied_at: 9 routes_held: 4 routes_held_reason: "HeldReason"
		routes_refused: "Refused" routes_brings: 6 routes_file: "File" routes_set_aside: "SetAside"
		public_addresses: "PublicAddresses" dns_zone: "DNSZone" listen_dns: "DNS" has_envoys: true`)
	readsBack(t, node, func(data []byte) (roster.Report, error) {
		other := roster.New("other", 1)
		err := other.Merge(crdt.Entry{Key: node.ID, Version: 1, Value: data}.Append(nil))
		got, _ := other.ByName(node.Name)
		return got, err
	}, report)
}

func (s *schema) tallies(t *testing.T) {
	served := make([]roster.Served, 20) // in a mesh of this size a tally asks for an answer
	for i := range served {
		served[i].ID = fmt.Sprintf("%02d", i)
	}
	served[2].Table = roster.Table{Version: 9, Digest: "abc"}
	var tally roster.Tally
	now := time.UnixMilli(5000)
	tally.Update(now, "02", served)
	datagram, _ := tally.Next(now.Add(time.Second), func(int) int { return 0 })
	list := at(s.decode(t, "Tally", datagram), "list").Uint()
	s.expect(t, "Tally", datagram, fmt.Sprintf(`list: %d sender: 2 table_version: 9 table_digest: "abc" serving: "\1\2" asks: true`, list))
}

func (s *schema) health(t *testing.T) {
	down, up := filled[failover.Verdict](), failover.Verdict{Check: failover.CheckUp}
	down.Check = failover.CheckDown
	verdicts := failover.Verdicts{Incarnation: 2, Region: "eu", Verdicts: []failover.Verdict{down, up}}
	readsBack(t, verdicts, failover.DecodeVerdicts, s.expect(t, "Verdicts", failover.AppendVerdicts(nil, verdicts), `incarnation: 2 region: "eu"
		verdicts {upstream: "Upstream" url: "URL" check: DOWN open: true since: 5 reason: "Reason" address: "Address"} verdicts {check: UP}`))

	load := filled[failover.Load]()
	load.Wanted = 1.5
	load.MovesTo = 5
	load.Level.Basis = failover.BasisIdle
	load.Level.Fault = failover.FaultErrors
	load.Level.Withheld = 100
	loads := failover.Loads{Incarnation: 2, Region: "eu", Loads: []failover.Load{load}}
	const text = `incarnation: 2 region: "eu" loads {upstream: "Upstream" headroom: 8 foreign: 7 demand: 6 wanted: 1.5
		basis: IDLE fault: ERRORS unhealthy: 9 unusable: 8 delayed: 7 withheld: 100 questioned: true
		hurt: true moves_to: 5}`
	readsBack(t, loads, failover.DecodeLoads, s.expect(t, "Loads", failover.AppendLoads(nil, loads), text))
	s.expect(t, "Heartbeat", failover.AppendToldLoads(nil, "a", loads), `sender: "a" loads {`+text+`}`)
}

// releasedStates reads what a released version wrote.
func (s *schema) releasedStates(t *testing.T) {
	for file, name := range map[string]string{
		"data/bans.snapshot": "Bans", "data/limits.snapshot": "Map",
		"messages-0.10.0/bans": "Bans", "messages-0.10.0/health": "Map", "messages-0.10.0/nodes": "Map", "messages-0.10.0/routes": "Routes",
	} {
		data, err := os.ReadFile(repo.Path(t, "node/testdata/release", file))
		must(t, err)
		m := s.decode(t, name, data)
		if strings.HasSuffix(file, "nodes") {
			s.decode(t, "Node", at(m, "records", "value").Bytes())
		}
	}
}
