package listeners

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/state/datadir"
	"github.com/meshgw/meshgw/node/local"
	"github.com/meshgw/meshgw/node/machine"
)

// Addresses knows where this node listens, and announces that when the node starts to serve.
type Addresses struct {
	self  *local.Node
	ports *FromSettings
	added *FromTable
	mesh  GossipPorts

	Announced atomic.Bool // the ready file is written, or about to be
}

// GossipPorts returns the addresses of gossip and of Serf's RPC port.
type GossipPorts interface {
	Addr() string
	RPCAddr() string
}

// NewAddresses returns the addresses of the given ports.
func NewAddresses(self *local.Node, mesh GossipPorts, ports *FromSettings, added *FromTable) *Addresses {
	return &Addresses{self: self, mesh: mesh, ports: ports, added: added}
}

// ClientListeners returns the names of the listeners for clients, separated by commas.
func (a *Addresses) ClientListeners() string {
	fromTable := slices.Sorted(maps.Keys(a.added.addresses()))
	return strings.Join(slices.Concat(a.self.Config.Listen.Names(), fromTable), ",")
}

// All returns the addresses that this node listens on. The gossip address may change
// while the node runs.
func (a *Addresses) All() api.Listen {
	l := a.ports.Bound
	l.Gossip = a.mesh.Addr()
	l.RPC = a.mesh.RPCAddr()
	if added := a.added.addresses(); len(added) > 0 {
		maps.Copy(added, l.More)
		l.More = added
	}
	return l
}

// Announce reports that this node serves: in the log, in the ready file and to systemd. It goes on
// serving if they can't be told.
func (a *Addresses) Announce(routesVersion uint64) {
	l := a.All()
	a.self.Log.Info().
		Str("version", a.self.Build).
		Str("id", a.self.Identity.ID).
		Str("http", l.HTTP).
		Str("https", l.HTTPS).
		Str("mesh", l.Mesh).
		Str("admin", l.Admin).
		Str("gossip", l.Gossip).
		Str("rpc", l.RPC).
		Uint64("routes_version", routesVersion).
		Dur("after_ms", a.self.Now().Sub(a.self.Started)).
		Msg("serving")
	a.Announced.Store(true)
	if err := errors.Join(machine.NotifySystemd("READY=1"), a.writeReady()); err != nil {
		a.self.Log.Error().Err(err).Msg("serving, but could not report it")
	}
}

func (a *Addresses) writeReady() error {
	if a.self.Config.ReadyFile == "" {
		return nil
	}
	data, err := json.Marshal(a.All())
	if err == nil {
		err = datadir.Replace(a.self.Config.ReadyFile, data)
	}
	if err != nil {
		return fmt.Errorf("write ready file: %w", err)
	}
	return nil
}

// Moved writes the ready file again after the gossip address has changed.
func (a *Addresses) Moved() {
	if !a.Announced.Load() {
		return
	}
	if err := a.writeReady(); err != nil {
		a.self.Log.Error().Err(err).Msg("could not write the new address to the ready file")
	}
}
