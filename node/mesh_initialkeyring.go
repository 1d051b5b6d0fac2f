package node

import (
	"context"

	"github.com/meshgw/meshgw/gossip"
	"github.com/meshgw/meshgw/node/keystore"
)

// initialKeyringProblem returns why a new node could not join with this node's initial keyring. It is usually empty.
func (n *Node) initialKeyringProblem() string {
	path := n.self.Config.Gossip.InitialKeyringFile
	if path == "" {
		return ""
	}
	var held []string
	for _, key := range n.mesh.Keys() {
		held = append(held, key.Fingerprint)
	}
	if len(held) == 0 {
		return ""
	}
	return keystore.InitialKeyringProblem(path, held, gossip.Fingerprint)
}

// watchInitialKeyring warns when the initial keyring falls behind, until ctx ends.
func (n *Node) watchInitialKeyring(ctx context.Context) {
	if n.self.Config.Gossip.InitialKeyringFile != "" {
		keystore.WatchInitialKeyring(ctx, n.initialKeyringProblem, n.self.Log)
	}
}
