package boundsecret_test

import (
	"encoding/base64"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/test/nodetest"
	"github.com/meshgw/meshgw/test/programs"
)

func TestANodeRejectsChangesThatBreakTheBinding(t *testing.T) {
	meshgw := programs.Build(t, programs.Meshgw)
	save := func(content string) string {
		file := filepath.Join(t.TempDir(), "file.yaml")
		if err := os.WriteFile(file, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		return file
	}
	keyring := save(fmt.Sprintf("[%q]", base64.StdEncoding.EncodeToString([]byte(strings.Repeat("k", 32)))))
	node := nodetest.Start(t, nodetest.Config{Program: meshgw, Args: []string{"--keyring", keyring}})
	bound, other := startService(t).URL, startService(t).URL
	put := "secret put key " + save(credential)
	apply := func(url string) string {
		return "routes apply " + save("upstreams: [{name: api, "+withCredentials(url)+"}]\nroutes: [{name: api, upstream: api}]")
	}
	applyOtherHeader := "routes apply " + save(fmt.Sprintf(`upstreams: [{name: api, endpoints: [%q], credentials: {header: Origin, secret: "secret:other"}}]`, bound))
	putOther := "secret put other " + save(credential) + " --origin " + bound
	for _, step := range []struct{ command, failure string }{
		{apply(bound), "the mesh has no secret key"},
		{put, ""},
		{apply(bound), "is not bound to an origin"},
		{put + " --allow-custom-tls", "needs --origin"},
		{put + " --origin " + bound + "/v1", "without a path"},
		{put + " --origin " + bound + " --issuer " + bound, "cannot be combined"},
		{put + " --origin " + bound, ""},
		{apply(bound), ""},
		{apply(other), "may not be sent to " + other},
		{put, "is not bound to an origin"},
		{put + " --origin " + other, "may not be sent to " + bound},
		{"secret remove key", "is in use by upstream api"},
		{put + " --header x-token", "needs --origin"},
		{put + " --origin " + bound + " --header x-token", "may not be sent in the header Authorization"},
		{putOther + " --header x-token:value", "without a value"},
		{putOther, ""},
		{applyOtherHeader, "may not be sent in the header Origin"},
		{putOther + " --header origin", ""},
		{applyOtherHeader, ""},
		{"routes get", ""},
		{"status -o json", ""},
	} {
		out, err := exec.CommandContext(t.Context(), meshgw, append(strings.Fields(step.command), "--admin", node.Listen.Admin)...).CombinedOutput()
		if (err == nil) != (step.failure == "") || !strings.Contains(string(out), step.failure) || strings.Contains(string(out), credential) {
			t.Errorf("%s: got %v and %s, want the failure %q", step.command, err, out, step.failure)
		}
	}
	if strings.Contains(node.Log(), credential) {
		t.Errorf("the log has the credential:\n%s", node.Log())
	}
}
