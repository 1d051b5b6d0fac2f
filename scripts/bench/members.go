//go:build linux

package main

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/gossip"
	"github.com/meshgw/meshgw/internal/account"
	"github.com/meshgw/meshgw/node/members/roster"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/replica"
)

// editSignal makes the played members edit a route.
const editSignal = syscall.SIGUSR1

// member is a played node: it gossips as a real one, but serves nothing.
type member struct {
	mesh    *gossip.Mesh
	reports *roster.Roster
	report  roster.Report
}

// members plays the other nodes in the mesh of the node at p.Addr. They have one route table among them, so that an edit
// takes the CPU of one node.
func members(p plan) error {
	edits := make(chan os.Signal, 1)
	signal.Notify(edits, editSignal)
	routes := replica.NewStore("played-0")
	var all []*member
	for i := range busyNodes {
		m, err := startMember(fmt.Sprint("played-", i), p.Addr, routes)
		if err != nil {
			return err
		}
		all = append(all, m)
	}
	<-all[0].mesh.Synced("routes")
	for n := 0; ; n++ {
		for _, m := range all {
			m.tell(routes.Table())
		}
		<-edits
		route := routetable.Route{Name: "edited", Hosts: []string{fmt.Sprintf("e%d.example.com", n)}, Upstream: "up"}
		spec := &routetable.Spec{Routes: []routetable.Route{route}}
		edit, err := routes.Prepare(replica.Edit{Spec: spec, At: time.Now()})
		if err == nil {
			err = routes.Commit(edit)
		}
		if err != nil {
			return err
		}
		all[0].mesh.Push("routes")
	}
}

// startMember starts a member that runs until the process ends. It is in another region, so that the real node checks its
// endpoints itself.
func startMember(name, seed string, routes *replica.Store) (m *member, err error) {
	const region = "far"
	m = &member{
		reports: roster.New(name, 1),
		report: roster.Report{
			Name:       name,
			Region:     region,
			Weight:     100,
			StartedAt:  1,
			Phase:      roster.Serving,
			Capability: roster.CurrentCapability,
			Listeners:  "http",
		},
	}
	cfg := gossip.Config{Name: name, ID: name, Region: region, Bind: "127.0.0.1:0", Seeds: []string{seed}}
	if cfg.LocalKey, err = account.GossipKey(os.Getenv("HOME")); err != nil { // the real node has no keyring
		return nil, err
	}
	states := map[string]gossip.State{"nodes": m.reports, "routes": routes}
	if m.mesh, err = gossip.New(cfg, zerolog.Nop()); err != nil {
		return nil, err
	}
	if err := m.mesh.Register(gossip.Handlers{States: states}); err != nil {
		return nil, err
	}
	if err := m.mesh.Listen(); err != nil {
		return nil, err
	}
	go func() { _ = m.mesh.Run(context.Background()) }()
	return m, nil
}

// tell reports that the member serves a table.
func (m *member) tell(t *routetable.Table) {
	m.report.Routes = roster.Routes{Version: t.Version(), Digest: t.Digest(), AppliedAt: time.Now().UnixMilli()}
	m.reports.SetSelf(m.report)
	m.mesh.Push("nodes")
}
