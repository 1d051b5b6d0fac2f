package settings_test

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/meshgw/meshgw/node/settings"
)

// The record is a sample of the stored format, which every later release must read.
const storedMembership = `{"settings": {"node": "eu-2", "region": "eu", "advertise": "10.0.0.2:0", "profile": "wan"}, "seeds": ["10.0.0.1:7946"]}`

func TestAMemberTakesItsDefaultsFromItsDataDirectory(t *testing.T) {
	dir := t.TempDir()
	save := func(name, content string) {
		t.Helper()
		if err := os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	save("membership.json", storedMembership)
	save("keyring.json", `["AAAAAAAAAAAAAAAAAAAAAA=="]`)
	save("mesh-cert.pem", "")
	save("mesh-hpke-key.pem", "")
	flags := map[string][]string{"data-dir": {dir}, "region": {"us"}, "join": {"seeds.example:7946"}}
	expect := func(seeds ...string) {
		t.Helper()
		cfg, err := settings.Load(flags, nil, "")
		if !cfg.Gossip.JoinOnly {
			t.Error("a node that has joined may found a mesh")
		}
		if err != nil || cfg.Node.Name != "eu-2" || cfg.Node.Region != "us" || !cfg.MeshTLS.Auto || !slices.Equal(cfg.Gossip.Join, seeds) {
			t.Errorf("got %+v, %+v and the error %v", cfg.Node, cfg.Gossip, err)
		}
	}
	expect("seeds.example:7946", "10.0.0.1:7946")
	save("peers.json", `[{"name": "eu-1"}]`)
	expect("seeds.example:7946")

	save("membership.json", "{")
	if _, err := settings.Load(flags, nil, ""); err == nil {
		t.Error("a member with a damaged record would start alone")
	}
}
