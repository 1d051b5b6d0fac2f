package admin_test

import (
	"errors"
	"net/http"
	"os"
	"testing"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/node/admin"
)

func (n *node) EndpointSets() []api.EndpointSet { return []api.EndpointSet{{Name: "cart"}} }

func (n *node) PutEndpointSet(r api.EndpointSetRequest, source string) (api.EndpointSet, error) {
	return api.EndpointSet{Name: r.Name, Addresses: r.Addresses, Source: source}, nil
}

func (n *node) RemoveEndpointSet(name, source string) (api.EndpointSet, error) {
	return api.EndpointSet{Name: name, Source: source}, nil
}

// A program writes endpoint sets in its own name, and nothing else.
func TestTheRoleSource(t *testing.T) {
	const token = "a-token-of-a-program"
	all, err := admin.ParseTokens("tokens", []byte("kubernetes source "+token+"\n"), os.Getenv)
	if err != nil {
		t.Fatal(err)
	}
	client, err := api.New(start(t, &node{}, all, false), token, nil)
	if err != nil {
		t.Fatal(err)
	}
	set, err := client.PutEndpointSet(t.Context(), api.EndpointSetRequest{Name: "cart", Addresses: []string{"10.0.0.1:80"}})
	if err != nil || set.Source != "kubernetes" || len(set.Addresses) != 1 {
		t.Errorf("put: %+v, %v", set, err)
	}
	if set, err := client.RemoveEndpointSet(t.Context(), "cart"); err != nil || set.Source != "kubernetes" {
		t.Errorf("remove: %+v, %v", set, err)
	}
	if all, err := client.EndpointSets(t.Context()); err != nil || len(all) != 1 {
		t.Errorf("read: %+v, %v", all, err)
	}
	_, err = client.Ban(t.Context(), api.BanRequest{CIDR: "192.0.2.7", For: "1m"})
	if p, ok := errors.AsType[*api.Problem](err); !ok || p.Status != http.StatusForbidden {
		t.Errorf("a ban: got %v, want 403", err)
	}
}
