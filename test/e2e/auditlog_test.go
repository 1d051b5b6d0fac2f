package e2e

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/api"
)

func TestTheAuditLogIsListedAtAnyNodeAndLoggedAtEveryLevel(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	a := w.start("a", "--log-level", "error")
	b := w.start("b", "--join", a.listen.Gossip)
	list := func(args ...string) (string, error) {
		return w.try("meshgw", append([]string{"audit", "--admin", b.listen.Admin}, args...)...)
	}
	w.run("meshgw", "ban", "add", "192.0.2.1", "--for", "1h", "--admin", a.listen.Admin)
	w.run("meshgw", "weight", "50", "--admin", a.listen.Admin)
	eventually(t, "the log has the record", func() error {
		return logged(a, `"path":"/v1/bans","status":200,"role":"write","object_names":["ban/192.0.2.1/32"]`)
	})

	var page api.AuditPage
	out, err := list("--since", "7d", "--by", "local", "--object", "ban", "-o", "json")
	if err != nil || json.Unmarshal([]byte(out), &page) != nil || len(page.Records) != 1 || page.Records[0].Node != "a" {
		t.Errorf("got %s and the error %v", out, err)
	}
	out, err = list("--limit", "1")
	if err != nil || !strings.Contains(out, "node/a") || strings.Contains(out, "ban/") || !strings.Contains(out, "begins at") {
		t.Errorf("got %s and the error %v", out, err)
	}

	a.kill()
	out, err = list()
	if err == nil || !strings.Contains(out, "ban/192.0.2.1/32") || !strings.Contains(out+err.Error(), "incomplete: a:") {
		t.Errorf("without node a: got %s and the error %v", out, err)
	}
}
