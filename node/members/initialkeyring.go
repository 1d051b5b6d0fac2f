package members

import (
	"context"

	"github.com/meshgw/meshgw/gossip"
	"github.com/meshgw/meshgw/node/keystore"
	"github.com/meshgw/meshgw/node/local"
)

// InitialKeyringProblem returns why a new node could not join with this node's initial keyring. It is usually empty.
func InitialKeyringProblem(self *local.Node, mesh *gossip.Mesh) string {
	path := self.Config.Gossip.InitialKeyringFile
	if path == "" {
		return ""
	}
	var held []string
	for _, key := range mesh.Keys() {
		held = append(held, key.Fingerprint)
	}
	if len(held) == 0 {
		return ""
	}
	return keystore.InitialKeyringProblem(path, held, gossip.Fingerprint)
}

// WatchInitialKeyring warns when the initial keyring falls behind, until ctx ends.
func WatchInitialKeyring(ctx context.Context, self *local.Node, mesh *gossip.Mesh) {
	if self.Config.Gossip.InitialKeyringFile != "" {
		keystore.WatchInitialKeyring(ctx, func() string { return InitialKeyringProblem(self, mesh) }, self.Log)
	}
}
