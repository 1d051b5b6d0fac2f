package node

import (
	"bytes"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/node/settings"
)

// clientWithRole starts a node with encrypted gossip and a route table, and returns a client whose token has the
// name of its role.
func clientWithRole(t *testing.T, role string) *api.Client {
	t.Helper()
	base := startWithRoles(t, []string{role}, func(cfg *settings.Config) {
		cfg.Gossip.KeyringFile = filepath.Join(t.TempDir(), "keyring")
		keys := fmt.Appendf(nil, "[%q]", base64.StdEncoding.EncodeToString(bytes.Repeat([]byte("k"), 32)))
		if err := os.WriteFile(cfg.Gossip.KeyringFile, keys, 0o600); err != nil {
			t.Fatal(err)
		}
	})
	client, err := api.New(base, "token-with-the-role-"+role, nil)
	if err != nil {
		t.Fatal(err)
	}
	return client
}

func hasStatus(err error, status int) bool {
	p, ok := errors.AsType[*api.Problem](err)
	return ok && p.Status == status
}

func TestBansAreReadPutAndLifted(t *testing.T) {
	t.Parallel()
	client := clientWithRole(t, "write")
	b, err := client.Ban(t.Context(), api.BanRequest{CIDR: "10.0.0.0/8", For: "1m", Reason: "why"})
	if err != nil || b.CIDR != "10.0.0.0/8" || b.Reason != "why" || b.By != "write@127.0.0.1" {
		t.Errorf("ban: %+v, %v", b, err)
	}
	if all, err := client.Bans(t.Context()); err != nil || len(all) != 1 || all[0].CIDR != b.CIDR {
		t.Errorf("bans: %v, %v", all, err)
	}
	if b, err := client.WithWait(api.WaitOptions{Wait: "all"}).Unban(t.Context(), b.CIDR); err != nil || b.Wait == nil || b.Wait.Held != 1 {
		t.Errorf("unban: %+v, %v", b, err)
	}
	if _, err := client.Ban(t.Context(), api.BanRequest{}); !hasStatus(err, http.StatusUnprocessableEntity) {
		t.Errorf("got %v, want 422", err)
	}
}

func TestKeysAreReadAndChanged(t *testing.T) {
	t.Parallel()
	client := clientWithRole(t, "write")
	keys, err := client.GossipKeys(t.Context())
	if err != nil || len(keys.Keys) != 1 {
		t.Fatalf("keys: %+v, %v", keys, err)
	}
	installed, err := client.InstallKey(t.Context(), "")
	if err != nil || installed.Fingerprint == keys.Keys[0].Fingerprint {
		t.Fatalf("install: %+v, %v", installed, err)
	}
	if c, err := client.UseKey(t.Context(), installed.Fingerprint); err != nil || c.Done != 1 {
		t.Errorf("use: %+v, %v", c, err)
	}
	if _, err := client.RemoveKey(t.Context(), installed.Fingerprint); !hasStatus(err, http.StatusConflict) {
		t.Errorf("removing the primary key: got %v, want 409", err)
	}
}

func TestANodeIsDrainedByItsName(t *testing.T) {
	t.Parallel()
	client := clientWithRole(t, "write")
	s, err := client.Status(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if got, err := client.DrainNode(t.Context(), s.Node.Name); err != nil || got.Name != s.Node.Name || got.State != api.StateDraining {
		t.Errorf("drain: %+v, %v", got, err)
	}
	if got, err := client.UndrainNode(t.Context(), s.Node.Name); err != nil || got.State != api.StateServing {
		t.Errorf("undrain: %+v, %v", got, err)
	}
	if _, err := client.DrainNode(t.Context(), "c/../"+s.Node.Name); !hasStatus(err, http.StatusNotFound) {
		t.Errorf("got %v, want 404", err)
	}
}

func TestARequestIsLookedUpHereAndEverywhere(t *testing.T) {
	t.Parallel()
	client := clientWithRole(t, "read")
	for mesh, want := range map[bool]string{false: "this node does not remember", true: "no node remembers"} {
		_, err := client.Request(t.Context(), "../status?x=", mesh)
		if !hasStatus(err, http.StatusNotFound) || !strings.Contains(err.Error(), want+` request "../status?x="`) {
			t.Errorf("mesh %v: got %v, want a 404 with %q", mesh, err, want)
		}
	}
}

func sumOf(content string) string { return fmt.Sprintf("%x", sha256.Sum256([]byte(content))) }

func TestASecretKeepsItsBytes(t *testing.T) {
	t.Parallel()
	client := clientWithRole(t, "write")
	for _, content := range []string{"text\r\n", "0\x82\x01\x00\xff", "\xff\xfea\x00"} {
		secret, err := client.PutSecret(t.Context(), api.SecretRequest{Name: "s", Content: content})
		if err != nil || secret.SHA256 != sumOf(content) {
			t.Errorf("%q: the node got content with the hash %q and the error %v, want %s", content, secret.SHA256, err, sumOf(content))
		}
	}
	for _, ask := range []api.SecretRequest{{Name: "s", ContentBase64: "?"}, {Name: "s", Content: "a", ContentBase64: "YQ=="}} {
		_, err := client.PutSecret(t.Context(), ask)
		if p, ok := errors.AsType[*api.Problem](err); !ok || p.Status != http.StatusUnprocessableEntity {
			t.Errorf("%+v: got %v, want 422", ask, err)
		}
	}
}

func TestAPastedTokenDoesNotBecomeTheNameOfASecret(t *testing.T) {
	t.Parallel()
	ask := api.SecretRequest{Name: api.AdminTokenPrefix + sumOf("token"), Content: "text"}
	_, err := clientWithRole(t, "write").PutSecret(t.Context(), ask)
	if p, ok := errors.AsType[*api.Problem](err); !ok || p.Status != http.StatusUnprocessableEntity {
		t.Errorf("got %v, want 422", err)
	}
}

// A program writes endpoint sets in its own name, and nothing else.
func TestTheRoleSource(t *testing.T) {
	t.Parallel()
	client := clientWithRole(t, "source")
	set, err := client.PutEndpointSet(t.Context(), api.EndpointSetRequest{Name: "cart", Addresses: []string{"10.0.0.1:80"}})
	if err != nil || set.Source != "source" || len(set.Addresses) != 1 {
		t.Errorf("put: %+v, %v", set, err)
	}
	if all, err := client.EndpointSets(t.Context()); err != nil || len(all) != 1 {
		t.Errorf("read: %+v, %v", all, err)
	}
	if set, err := client.RemoveEndpointSet(t.Context(), "cart"); err != nil || set.Source != "source" {
		t.Errorf("remove: %+v, %v", set, err)
	}
	_, err = client.Ban(t.Context(), api.BanRequest{CIDR: "192.0.2.7", For: "1m"})
	if p, ok := errors.AsType[*api.Problem](err); !ok || p.Status != http.StatusForbidden {
		t.Errorf("a ban: got %v, want 403", err)
	}
}

// servedPatterns returns the sorted patterns of all admin calls.
func servedPatterns(n *Node) (patterns []string) {
	for _, call := range n.admin.server.Calls() {
		patterns = append(patterns, call.Pattern)
	}
	slices.Sort(patterns)
	return patterns
}

func TestAnEndpointIsAskedForByItsURL(t *testing.T) {
	t.Parallel()
	client := clientWithRole(t, "read")
	const url = "http://127.0.0.1:8080"
	if use, err := client.EndpointUse(t.Context(), url); err != nil || use.URL != url || len(use.Nodes) != 1 {
		t.Errorf("got %+v, %v", use, err)
	}
	if _, err := client.EndpointUse(t.Context(), ""); !hasStatus(err, http.StatusBadRequest) {
		t.Errorf("without a URL: got %v, want 400", err)
	}
}
