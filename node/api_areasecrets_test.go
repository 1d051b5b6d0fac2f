package node

import (
	"net/http"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/api"
)

func TestTheSecretOfAnAreaWithoutRoutesIsInUse(t *testing.T) {
	t.Parallel()
	m, ctx := startTeams(t), t.Context()
	secret := api.SecretRequest{Name: "signing", Content: strings.Repeat("a-long-key.", 5)}
	if _, err := m.ops.PutSecret(ctx, secret); err != nil {
		t.Fatal(err)
	}
	mustApply(t, m.ops, []byte(`
teams:
- name: new
  areas:
  - {hosts: a.test, auth: {jwt: {secret: "secret:signing", issuer: "https://id.test", algorithms: HS256}}}
  - {hosts: b.test, auth: {jwt: {secret: "secret:later", issuer: "https://id.test", algorithms: HS256}}}
`), api.ApplyOptions{})
	wantRefusal(t, errorOf(m.ops.RemoveSecret(ctx, "signing")), http.StatusConflict, "new")
	secret.Name = "later"
	wantRefusal(t, errorOf(m.controller.PutSecret(ctx, secret)), http.StatusForbidden, "team new")
}
