package admin_test

import (
	"context"
	"errors"
	"net/http"
	"testing"

	"github.com/meshgw/meshgw/api"
)

// Rotate implements admin.Rotation for a mesh of a and b.
func (n *node) Rotate(_ context.Context, name string, drain bool, by string) (api.Node, error) {
	if name != "a" && name != "b" {
		return api.Node{}, api.NewProblem(http.StatusNotFound, "no node %q", name)
	}
	state := api.StateServing
	if drain {
		state = api.StateDraining
	}
	return api.Node{Name: name, State: state, Version: by}, nil
}

func TestOtherNodesAreDrainedByWhoMayWrite(t *testing.T) {
	client := clientOf(t, start(t, &node{}, nil, false))
	got, err := client.DrainNode(t.Context(), "b")
	if err != nil || got.Name != "b" || got.State != api.StateDraining || got.Version != "local@127.0.0.1" {
		t.Errorf("%+v, %v", got, err)
	}
	if got, err = client.UndrainNode(t.Context(), "b"); err != nil || got.State != api.StateServing {
		t.Errorf("%+v, %v", got, err)
	}
	refused, ok := errors.AsType[*api.Problem](func() error { _, err := client.DrainNode(t.Context(), "c/../b"); return err }())
	if !ok || refused.Status != http.StatusNotFound {
		t.Errorf("%+v", refused)
	}
}
