package node

import (
	"errors"
	"net/http"
	"os"
	"testing"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/node/enroll"
	"github.com/meshgw/meshgw/node/settings"
)

// foundMesh gives a node the credentials that meshgw init creates.
func foundMesh(t *testing.T, cfg *settings.Config) {
	t.Helper()
	dir := cfg.DataDir
	cfg.Gossip.KeyringFile = dir + "/keyring.json"
	cfg.MeshTLS = settings.MeshTLS{Auto: true, Lifetime: time.Hour, CA: dir + "/ca.pem", Cert: dir + "/cert.pem", Key: dir + "/key.pem"}
	id, err := enroll.NewIdentity()
	if err != nil {
		t.Fatal(err)
	}
	grant, err := enroll.Found(cfg.Node.Name, id, nil, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	files, err := grant.Files(cfg, id, time.Now())
	err = errors.Join(err, os.MkdirAll(dir, 0o700))
	for _, f := range files {
		err = errors.Join(err, os.WriteFile(f.Path, f.Content, 0o600))
	}
	if err != nil {
		t.Fatal(err)
	}
}

func TestOpenAPIMatchesTheResponsesOfAnEnrolledNode(t *testing.T) {
	t.Parallel()
	cfg := testNodeConfig(t, "127.0.0.1")
	foundMesh(t, &cfg)
	n := New(cfg, "test", noLog())
	ended := make(chan error, 1)
	go func() { ended <- n.Run(t.Context()) }()
	t.Cleanup(func() {
		if err := <-ended; err != nil {
			t.Error(err)
		}
	})
	<-n.opened
	if n.plane == nil {
		t.FailNow()
	}
	awaitBody(t, n.addresses.All().Admin+"/readyz", "ready\n")
	d := readDescription(t, n.addresses.All().Admin)
	var invitation api.Invitation
	d.decode(d.call("POST /v1/features/enrollment/invite", `{"count": 2, "ttl": "1m", "region": "us"}`, http.StatusOK), &invitation)
	token, err := enroll.ParseToken(invitation.Token)
	id, idErr := enroll.NewIdentity()
	if err := errors.Join(err, idErr); err != nil {
		t.Fatal(err)
	}
	if _, err := enroll.Redeem(t.Context(), enroll.DialTCP, token, "joined", id); err != nil {
		t.Fatal(err)
	}
	d.call("POST /v1/features/enrollment/invite", `{"ttl": "soon"}`, http.StatusUnprocessableEntity)
	d.call("POST /v1/features/enrollment/revoke", `{"node": "joined", "dry_run": true}`, http.StatusOK)
	d.call("POST /v1/features/enrollment/revoke", `{"node": "unknown"}`, http.StatusNotFound)
	d.call("GET /v1/features/enrollment/invitations", "", http.StatusOK)
	d.call("POST /v1/features/enrollment/cancel", "", http.StatusOK)
}
