package admin_test

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"net/http"
	"testing"

	"github.com/meshgw/meshgw/api"
)

func sumOf(content string) string { return fmt.Sprintf("%x", sha256.Sum256([]byte(content))) }

func (n *node) Secrets() []api.Secret { return nil }

func (n *node) PutSecret(r api.SecretRequest, _ string) (api.Secret, error) {
	return api.Secret{Name: r.Name, SHA256: sumOf(r.Content)}, nil
}

func (n *node) RemoveSecret(name, _ string) (api.Secret, error) { return api.Secret{Name: name}, nil }

func TestASecretKeepsItsBytes(t *testing.T) {
	t.Parallel()
	client, err := api.New(start(t, &node{}, nil, true), "", nil)
	if err != nil {
		t.Fatal(err)
	}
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
