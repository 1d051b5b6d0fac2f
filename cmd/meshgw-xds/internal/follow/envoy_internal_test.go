package follow

import (
	"encoding/json"
	"errors"
	"fmt"
	"testing"

	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/routetable"
)

func TestEnvoysGetOnlyTheNodesThatCanServeThem(t *testing.T) {
	t.Parallel()
	member := func(ip, state string, change func(*api.MeshNode)) api.MeshNode {
		m := api.MeshNode{
			Node:        api.Node{Name: ip, Region: "eu", State: state, Weight: 100},
			Address:     ip + ":7946",
			Status:      api.MemberAlive,
			Listen:      api.Listen{HTTP: "[::]:8080"},
			KnowsEnvoys: true,
		}
		change(&m)
		return m
	}
	mesh := &api.Mesh{Members: []api.MeshNode{
		member("10.0.0.1", api.StateServing, func(*api.MeshNode) {}),
		member("10.0.0.2", api.StateDraining, func(*api.MeshNode) {}),
		member("10.0.0.3", api.StateStarting, func(*api.MeshNode) {}),
		member("10.0.0.4", api.StateServing, func(m *api.MeshNode) { m.KnowsEnvoys = false }),
		member("10.0.0.5", api.StateServing, func(m *api.MeshNode) { m.Node.Region = "us" }),
		member("10.0.0.6", api.StateServing, func(m *api.MeshNode) { m.Status = api.MemberFailed }),
		member("10.0.0.7", api.StateServing, func(m *api.MeshNode) { m.Listen.HTTP = "" }),
		member("10.0.0.8", api.StateServing, func(m *api.MeshNode) { m.Listen.HTTP = "127.0.0.1:8080" }),
	}}
	for _, want := range []string{"[{10.0.0.1:8080 100 false}]", "[{10.0.0.2:8080 100 false}]", "[]"} {
		if got := fmt.Sprint(nodesOf(mesh, "eu")); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
		mesh.Members = mesh.Members[1:]
	}
}

func TestInDoubtAllRequestsGoToTheNodes(t *testing.T) {
	t.Parallel()
	f := New(nil, nil, zerolog.Nop())
	f.table, _ = routetable.Compile(new(routetable.Spec))
	for text, want := range map[string]bool{
		`{}`: false,
		`{"features": {"cache": {}, "maintenance": [], "region-drains": []}}`:        false,
		`{"routes": {"pending": [{"kind": "listener", "code": "address_in_use"}]}}`:  false,
		`{"routes": {"pending": [{"kind": "file", "code": "file_invalid"}]}}`:        false,
		`{"routes": {"pending": [{"kind": "version", "code": "set_aside"}]}}`:        true,
		`{"routes": {"pending": [{"kind": "route", "code": "of_a_later_release"}]}}`: true,
		`{"routes": {"trial": {}}}`:                      true,
		`{"incomplete": true}`:                           true,
		`{"features": {"maintenance": ["a.example"]}}`:   true,
		`{"features": {"of-a-later-release": "active"}}`: true,
	} {
		var status api.Status
		if err := json.Unmarshal([]byte(text), &status); err != nil {
			t.Fatal(err)
		}
		if why := f.whyOnlyNodes(&status, nil); (why != "") != want {
			t.Errorf("%s: got %q, want a reason: %v", text, why, want)
		}
	}
}

func TestAnUnreadableTableEndsAllDirectRoutes(t *testing.T) {
	t.Parallel()
	f := New(nil, nil, zerolog.Nop())
	f.Envoy.Routes = true
	if err := f.keepTable("digest", errors.New("unknown key")); err != nil || f.withheld == "" || f.table == nil {
		t.Errorf("got %v and the reason %q", err, f.withheld)
	}
}

func TestEnvoysDoNotCallAddressesThatNodesRefuse(t *testing.T) {
	t.Parallel()
	for url, want := range map[string]int{"http://10.0.0.1:80": 1, "http://10.0.0.1:9901": 0, "http://224.0.0.1:80": 0, "https://10.0.0.1": 0} {
		u := &api.Upstream{Endpoints: []api.Endpoint{{URL: url, Weight: 100, Healthy: true}}}
		if got, why := New(nil, nil, zerolog.Nop()).localHosts(u, "eu", map[uint16]bool{9901: true}); len(got) != want {
			t.Errorf("%s: got %v and the reason %q, want %d hosts", url, got, why, want)
		}
	}
}

func TestSRVRecordsAndBackupsAreUsedInTheOrderOfANode(t *testing.T) {
	t.Parallel()
	before := -1
	for _, e := range []api.Endpoint{{}, {SRVSpare: true}, {SRVPriority: 1}, {SRVPriority: 65535, SRVSpare: true}, {Backup: 1}} {
		e.URL = "http://10.0.0.1"
		level := New(nil, nil, zerolog.Nop()).places(&e)[0].Level
		if level <= before {
			t.Errorf("%+v has the level %d, want more than %d", e, level, before)
		}
		before = level
	}
}
