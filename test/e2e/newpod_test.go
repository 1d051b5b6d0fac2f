package e2e

import (
	"crypto/tls"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/test/nodetest"
	"github.com/meshgw/meshgw/test/pki"
	"github.com/meshgw/meshgw/test/poll"
	"github.com/meshgw/meshgw/test/rig"
)

// writeKeyringOf writes a keyring whose keys each consist of one repeated letter.
func writeKeyringOf(t *testing.T, path string, letters ...string) {
	t.Helper()
	var keys []string
	for _, letter := range letters {
		keys = append(keys, base64.StdEncoding.EncodeToString([]byte(strings.Repeat(letter, 32))))
	}
	if err := os.WriteFile(path, []byte(`["`+strings.Join(keys, `","`)+`"]`), 0o600); err != nil {
		t.Fatal(err)
	}
}

func TestARenewedSecretIsServedWithoutAReload(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	mount := filepath.Join(dir, "tls")
	renew := func(host string) { // as a kubelet does, by replacing a link to a directory
		version := t.TempDir()
		pair := pki.ForHosts(t, host)
		err := errors.Join(
			os.WriteFile(filepath.Join(version, "tls.crt"), pair.CertPEM(), 0o600),
			os.WriteFile(filepath.Join(version, "tls.key"), pair.KeyPEM(), 0o600),
			os.Symlink(version, mount+".new"),
			os.Rename(mount+".new", mount),
		)
		if err != nil {
			t.Fatal(err)
		}
	}
	renew("old.example")
	address := fmt.Sprintf("127.0.0.1:%d", rig.FreePort(t))
	nodetest.Start(t, nodetest.Config{
		Program: filepath.Join(bin, "meshgw"), Dir: dir,
		Args: []string{
			"--https", address, "--tls-cert", mount + "/tls.crt", "--tls-key", mount + "/tls.key", "--watch-certificates",
		},
	})
	for _, host := range []string{"first.example", "second.example"} { // the first may precede the watcher's start
		renew(host)
		poll.NoError(t, "the node serves the certificate of "+host, func() error {
			conn, err := tls.Dial("tcp", address, &tls.Config{InsecureSkipVerify: true})
			if err != nil {
				return err
			}
			defer conn.Close()
			return conn.ConnectionState().PeerCertificates[0].VerifyHostname(host)
		})
	}
}

func TestAnInitialKeyringFillsOnlyAnEmptyVolume(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	secret := filepath.Join(dir, "secret.json")
	cfg := nodetest.Config{
		Program: filepath.Join(bin, "meshgw"), Dir: dir,
		Args: []string{"--keyring", filepath.Join(dir, "a/keyring.json"), "--initial-keyring", secret},
	}
	writeKeyringOf(t, secret, "a")
	nodetest.Start(t, cfg).Kill()

	writeKeyringOf(t, secret, "b")
	node := nodetest.Start(t, cfg)
	poll.Until(t, "the node warns", func() bool { return strings.Contains(node.Log(), "lacks the current gossip key") })
	for letters, want := range map[string]string{"b": "lacks the current", "b a": "not installed", "a b": "", "a": ""} {
		writeKeyringOf(t, secret, strings.Fields(letters)...)
		poll.NoError(t, "the doctor judges the keys "+letters, func() error {
			report, err := node.Admin.Doctor(t.Context())
			if err != nil {
				return err
			}
			got := fmt.Sprint(report.Checks)
			if !strings.Contains(got, want) || strings.Contains(got, "a new node could not join") != (want != "") {
				return errors.New(got)
			}
			return nil
		})
	}
}

func TestANodeOutsideItsMeshTakesRoutesOnlyFromAnOperator(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	const operatorToken, sourceToken = "token-of-the-operator", "token-of-the-controller"
	tokens := filepath.Join(dir, "tokens")
	if err := os.WriteFile(tokens, []byte("ops write "+operatorToken+"\nk8s source "+sourceToken+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	writeKeyringOf(t, filepath.Join(dir, "new.json"), "a")
	writeKeyringOf(t, filepath.Join(dir, "old.json"), "b")
	member := nodetest.Start(t, nodetest.Config{
		Program: filepath.Join(bin, "meshgw"), Name: "member",
		Args: []string{"--keyring", filepath.Join(dir, "new.json")},
	})
	address := fmt.Sprint("127.0.0.1:", rig.FreePort(t))
	nodetest.Launch(t, nodetest.Config{Program: filepath.Join(bin, "meshgw"), Name: "outsider", Args: []string{
		"--keyring", filepath.Join(dir, "old.json"), "--join", member.Listen.Gossip,
		"--admin", address, "--admin-tokens", tokens,
	}})
	connect := func(token string) *api.Client {
		client, err := api.New(address, token, nil)
		if err != nil {
			t.Fatal(err)
		}
		return client
	}
	controller := connect(sourceToken)
	poll.NoError(t, "the node answers", func() error { _, err := controller.Mesh(t.Context()); return err })
	writes := []func() error{
		func() error {
			routes := []byte("routes: [{name: web, hosts: [web.test], respond: {status: 200}}]")
			_, err := controller.Apply(t.Context(), routes, api.ApplyOptions{Source: "k8s"})
			return err
		},
		func() error {
			_, err := controller.PutEndpointSet(t.Context(), api.EndpointSetRequest{Name: "web", Addresses: []string{"127.0.0.1:1"}})
			return err
		},
		func() error {
			_, err := controller.PutSecret(t.Context(), api.SecretRequest{Name: "web", Content: "text"})
			return err
		},
	}
	for i, write := range writes {
		err := write()
		if p, ok := errors.AsType[*api.Problem](err); !ok || p.Status != http.StatusServiceUnavailable {
			t.Errorf("write %d: got %v, want 503", i, err)
		} else if !strings.Contains(p.Detail, "--join") {
			t.Errorf("write %d: %q does not say how to start a new mesh", i, p.Detail)
		}
	}

	routes := []byte("routes: [{name: own, hosts: [own.test], respond: {status: 200}}]")
	if _, err := connect(operatorToken).Apply(t.Context(), routes, api.ApplyOptions{}); err != nil {
		t.Fatal(err)
	}
	for _, write := range writes {
		poll.NoError(t, "the controller may write", write)
	}
}
