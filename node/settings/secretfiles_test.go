package settings

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestEveryFileWithSecretsThatOthersCanReadIsWarnedOf(t *testing.T) {
	dir := t.TempDir()
	at := func(name string) string { return filepath.Join(dir, name) }
	settings := fmt.Sprintf(`
listen:
  https: {certificates: [{cert: %[1]s/cert, key: %[1]s/https-key}, {cert: %[1]s/cert, key: %[1]s/https-key}]}
  more: [{name: inner, address: ":9443", tls: {certificates: [{cert: %[1]s/cert, key: %[1]s/inner-key}]}}]
tls: a.example
acme: {dns: "rfc2136:ns.example", dns_key_file: %[1]s/tsig, key_id: x, key: c2VjcmV0}
gossip: {keyring_file: %[1]s/keyring, rpc_auth: hunter2}
mesh_tls: {ca: %[1]s/ca, cert: %[1]s/cert, key: %[1]s/mesh-key}
admin: {tokens_file: %[1]s/tokens, tls: {cert: %[1]s/cert, key: %[1]s/admin-key}}
`, dir)
	secret := []string{"settings", "https-key", "inner-key", "tsig", "keyring", "mesh-key", "tokens", "admin-key"}
	for _, name := range append(secret, "ca", "cert") {
		content := `["MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY="]`
		if name == "settings" {
			content = settings
		}
		if err := os.WriteFile(at(name), []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	exposed := func() (all []string) {
		cfg, err := Load(nil, nil, at("settings"))
		if err != nil {
			t.Fatal(err)
		}
		for _, warning := range cfg.Warnings() {
			if strings.Contains(warning, "can be read by other users") {
				all = append(all, warning)
			}
		}
		return all
	}
	if got := exposed(); len(got) > 0 {
		t.Errorf("with mode 0600: %q", got)
	}
	for _, name := range append(secret, "ca", "cert") {
		if err := os.Chmod(at(name), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	got := exposed()
	for _, name := range secret {
		if n := strings.Count(strings.Join(got, "\n"), " "+at(name)+" "); n != 1 {
			t.Errorf("%s is named %d times in %q", name, n, got)
		}
	}
	if len(got) != len(secret) || strings.Contains(strings.Join(got, ""), "hunter2") {
		t.Errorf("got %q", got)
	}
}

func TestSettingsWithoutSecretsMayBeReadByAll(t *testing.T) {
	path := write(t, "node: {name: a}\n")
	if err := os.Chmod(path, 0o644); err != nil {
		t.Fatal(err)
	}
	cfg, err := Load(nil, []string{"MESHGW_RPC_AUTH=hunter2"}, path)
	if err != nil {
		t.Fatal(err)
	}
	if all := strings.Join(cfg.Warnings(), "\n"); strings.Contains(all, path) {
		t.Errorf("got %s", all)
	}
}
