// Package follow polls a node's admin API to track the state of the mesh.
//
// follow.go schedules the requests, and state.go processes the responses.
package follow

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/dataplane/upstream/discovery"
	"github.com/meshgw/meshgw/internal/loop"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/routefile"

	"github.com/meshgw/meshgw/cmd/meshgw-xds/internal/translate"
)

const (
	interval = time.Second     // between two polls
	timeout  = 5 * time.Second // the limit for one poll
)

// Follower polls a node.
type Follower struct {
	node    *api.Client
	names   []string // the upstreams that may be served to clients
	log     zerolog.Logger
	lookups sync.WaitGroup
	hosts   *discovery.Hosts

	table  *routetable.Table // the table that has this digest
	digest string
	last   *translate.Mesh
	failed string // why the last poll failed, or empty if it succeeded

	differences []translate.Difference // the differences of table, which were already logged
}

// News is the result of a poll.
type News struct {
	Mesh     *translate.Mesh // nil if nothing has changed
	Draining bool            // the node is being taken out of rotation
	Link     string          // the address at which the node presents its mesh certificate, if it has such an address
}

// New returns a follower of a node. names are the upstreams that may be served to clients.
func New(node *api.Client, names []string, log zerolog.Logger) *Follower {
	f := &Follower{node: node, names: names, log: log}
	f.hosts = discovery.NewHosts(discovery.SystemLookup, log, f.lookups.Go, func() {})
	return f
}

// Run polls once a second until ctx ends. It calls heard after each successful poll.
func (f *Follower) Run(ctx context.Context, heard func(News)) {
	defer f.lookups.Wait()
	ask := func(now time.Time) {
		f.hosts.Refresh(now)
		news, err := f.ask(ctx)
		if ctx.Err() != nil {
			return
		}
		f.note(err)
		if err == nil {
			heard(news)
		}
	}
	ask(time.Now())
	loop.Every(ctx, interval, ask)
}

// note logs when polls begin to fail, and when they succeed again.
func (f *Follower) note(err error) {
	before := f.failed
	f.failed = ""
	if err != nil {
		f.failed = err.Error()
	}
	switch {
	case f.failed == before:
	case err != nil:
		f.log.Warn().
			Err(err).
			Msg("could not read the state of the mesh from the node; clients keep their current resources")
	default:
		f.log.Info().Str("node", f.node.Base()).Msg("reading the state of the mesh from the node")
	}
}

func (f *Follower) ask(ctx context.Context) (News, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	status, err := f.node.Status(ctx)
	if err != nil {
		return News{}, err
	}
	if status.Node.State == api.StateStarting { // the node may have no routes yet
		return News{}, fmt.Errorf("node %s is starting", status.Node.Name)
	}
	if f.table == nil || status.Routes.Digest != f.digest {
		if err := f.read(ctx, status.Routes.Digest); err != nil {
			return News{}, err
		}
		f.noteLeftOut(&status)
		f.noteDifferences()
	}
	news := News{Draining: status.Node.State == api.StateDraining, Link: status.Listen.Mesh}
	if next := f.mesh(&status); f.last == nil || !same(f.last, next) {
		f.last = next
		news.Mesh = next
	}
	return news, nil
}

// read reads the route table.
func (f *Follower) read(ctx context.Context, digest string) error {
	doc, _, err := f.node.Document(ctx, "", true)
	if err != nil {
		return err
	}
	file, err := routefile.Decode(nil, routefile.Source{Data: doc})
	if err != nil {
		return fmt.Errorf("read the route table (the node may run a different release): %w", err)
	}
	f.table, _ = routetable.Compile(file.Spec) // an invalid object does not work on the node either
	f.digest = digest
	return nil
}
