// Package source writes the objects of a controller to a mesh, through the admin API. It sends only what has changed,
// and keeps an object that the mesh refuses from blocking the others.
//
// table.go writes the route table, and values.go writes endpoint sets and secrets.
package source

import (
	"context"
	"fmt"
	"strings"

	"github.com/meshgw/meshgw/api"
)

// Name returns the name by which the mesh knows a controller. The client's token needs the role source, so that the
// controller owns the objects that it writes.
func Name(ctx context.Context, client *api.Client) (string, error) {
	caller, err := client.Caller(ctx)
	if err != nil {
		return "", fmt.Errorf("check the admin token: %w", err)
	}
	if caller.Role != api.RoleSource {
		return "", fmt.Errorf(
			"the token has the role %s: it needs the role source, which keeps the controller's routes apart from routes that users apply",
			caller.Role,
		)
	}
	name, _, _ := strings.Cut(caller.Name, "@")
	return name, nil
}

// OwnNode returns the report of the node that serves the admin API. The status has the same data, but also lists every
// endpoint.
func OwnNode(all *api.Mesh) api.MeshNode {
	for _, member := range all.Members {
		if member.Node.Name == all.Node {
			return member
		}
	}
	return api.MeshNode{}
}
