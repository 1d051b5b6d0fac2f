package node

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/node/datadir"
	"github.com/meshgw/meshgw/node/machine"
)

// addresses knows where this node listens, and announces that when the node starts to serve.
type addresses struct {
	self  *process
	ports *listeners
	added *tableListeners
	mesh  GossipPorts

	announced atomic.Bool // the ready file is written, or about to be
}

// GossipPorts returns the addresses of gossip and of Serf's RPC port.
type GossipPorts interface {
	Addr() string
	RPCAddr() string
}

// newAddresses returns the addresses of the given ports.
func newAddresses(self *process, mesh GossipPorts, ports *listeners, added *tableListeners) *addresses {
	return &addresses{self: self, mesh: mesh, ports: ports, added: added}
}

// clientListeners returns the names of the listeners for clients, separated by commas.
func (a *addresses) clientListeners() string {
	return strings.Join(slices.Concat(a.self.cfg.Listen.Names(), slices.Sorted(maps.Keys(a.added.addresses()))), ",")
}

// listenAddrs returns the addresses that this node listens on. The gossip address may change
// while the node runs.
func (a *addresses) listenAddrs() api.Listen {
	l := a.ports.bound
	l.Gossip, l.RPC = a.mesh.Addr(), a.mesh.RPCAddr()
	if added := a.added.addresses(); len(added) > 0 {
		maps.Copy(added, l.More)
		l.More = added
	}
	return l
}

// announce reports that this node serves: in the log, in the ready file and to systemd. It goes on
// serving if they can't be told.
func (a *addresses) announce(routesVersion uint64) {
	l := a.listenAddrs()
	a.self.log.Info().Str("version", a.self.build).Str("id", a.self.identity.ID).Str("http", l.HTTP).Str("https", l.HTTPS).Str("mesh", l.Mesh).
		Str("admin", l.Admin).Str("gossip", l.Gossip).Str("rpc", l.RPC).
		Uint64("routes_version", routesVersion).Dur("after_ms", a.self.now().Sub(a.self.started)).Msg("serving")
	a.announced.Store(true)
	if err := errors.Join(machine.NotifySystemd("READY=1"), a.writeReady()); err != nil {
		a.self.log.Error().Err(err).Msg("serving, but could not report it")
	}
}

func (a *addresses) writeReady() error {
	if a.self.cfg.ReadyFile == "" {
		return nil
	}
	data, err := json.Marshal(a.listenAddrs())
	if err == nil {
		err = datadir.Replace(a.self.cfg.ReadyFile, data)
	}
	if err != nil {
		return fmt.Errorf("write ready file: %w", err)
	}
	return nil
}

// moved writes the ready file again after the gossip address has changed.
func (a *addresses) moved() {
	if !a.announced.Load() {
		return
	}
	if err := a.writeReady(); err != nil {
		a.self.log.Error().Err(err).Msg("could not write the new address to the ready file")
	}
}
