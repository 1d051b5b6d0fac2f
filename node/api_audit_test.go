package node

import (
	"bytes"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/node/settings"
)

// The calls other than GET that get no record if they succeed, and those whose records name no object.
var (
	unrecordedCalls = []string{"POST /v1/envoys/report", "POST /v1/routes/validate", "POST /v1/routes/check", "POST /v1/routes/diff", "POST /v1/endpoint-sets/renew"}
	callsOfNoObject = []string{
		"POST /v1/features/login/logout", "POST /v1/features/enrollment/invite", "POST /v1/features/enrollment/cancel",
		"POST /v1/accept-loss", // of a node that has lost nothing
	}
)

// auditRecords returns the newest records that match a query.
func (d *description) auditRecords(query string) []api.AuditRecord {
	d.t.Helper()
	var page api.AuditPage
	d.decode(askNode(d.t, d.node+"/v1/audit?limit=1000&"+query, ""), &page)
	return page.Records
}

// checkRecord checks the audit log after a request other than GET. description.call calls it, so the tests that make
// every call of the description also find the record of each.
func (d *description) checkRecord(pattern, request, body string, status int) {
	d.t.Helper()
	records := slices.DeleteFunc(d.auditRecords(""), func(r api.AuditRecord) bool { return strings.HasPrefix(r.Call, "GET ") })
	added := records[:len(records)-d.records]
	d.records = len(records)
	isDryRun := strings.Contains(request, "dry_run=true") || strings.Contains(body, `"dry_run": true`)
	if isDryRun || slices.Contains(unrecordedCalls, pattern) {
		if len(added) > 0 {
			d.t.Errorf("%s has the records %+v", request, added)
		}
		return
	}
	if len(added) != 1 || added[0].Call != pattern || added[0].Status != status || added[0].Caller == "" {
		d.t.Errorf("%s with the status %d has the records %+v", request, status, added)
		return
	}
	if status == http.StatusOK && len(added[0].Objects) == 0 && !slices.Contains(callsOfNoObject, pattern) {
		d.t.Errorf("the record of %s names no object", request)
	}
	for _, object := range added[0].Objects {
		if found := d.auditRecords("object=" + url.QueryEscape(object)); len(found) == 0 || found[0].ID != added[0].ID {
			d.t.Errorf("the record of %s is not found by its object %q", request, object)
		}
	}
}

func TestEveryChangingCallSaysWhatTheAuditLogRecords(t *testing.T) {
	t.Parallel()
	n, _ := startForOpenAPI(t, "a")
	n.admin.mu.Lock()
	defer n.admin.mu.Unlock()
	for _, call := range n.admin.server.Calls() {
		if !strings.HasPrefix(call.Pattern, "GET ") && call.Audit == nil {
			t.Errorf("the row of %s needs an Audit that names its objects", call.Pattern)
		}
	}
}

// askAs makes a request with the token that startWithRoles gives a role.
func askAs(t *testing.T, role, base, request, body string) (status int, response []byte) {
	t.Helper()
	method, target, _ := strings.Cut(request, " ")
	r, err := http.NewRequestWithContext(t.Context(), method, base+target, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	r.Header.Set("Authorization", "Bearer token-with-the-role-"+role)
	r.Header.Set("Content-Type", "application/json")
	answer, err := http.DefaultClient.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer answer.Body.Close()
	var all bytes.Buffer
	if _, err := all.ReadFrom(answer.Body); err != nil {
		t.Fatal(err)
	}
	return answer.StatusCode, all.Bytes()
}

func TestTheAuditLogHasChangesExportsAndSecretReadsAndNothingElse(t *testing.T) {
	t.Parallel()
	var dir string
	base := startWithRoles(t, []string{"read", "write", "source", "purge", "tenants"}, func(c *settings.Config) { dir = c.DataDir })
	d := &description{t: t}
	var created api.TenantChange
	_, answer := askAs(t, "tenants", base, "POST /v1/tenants/acme/create", `{"plan": "pro"}`)
	d.decode(string(answer), &created)
	key := created.Key

	seen := 1
	for _, c := range []struct{ role, request, body, want string }{
		{"write", "GET /v1/backup", "", "GET /v1/backup 200 []"},
		{"read", "GET /v1/backup", "", "GET /v1/backup 403 []"},
		{"read", "GET /v1/routes/backup", "", "GET /v1/routes/backup 200 []"},
		{"tenants", "GET /v1/tenant-export", "", "GET /v1/tenant-export 200 [tenant/acme]"},
		{"write", "GET /v1/routes", "", "GET /v1/routes 200 []"},
		{"write", "GET /v1/limits?show_values=1", "", "GET /v1/limits 200 []"},
		{"read", "POST /v1/tenants/acme/remove", "", "POST /v1/tenants/{name}/remove 403 [tenant/acme]"},
		{"write", "POST /v1/tenants/acme?typo=1", "", "POST /v1/tenants/{name} 400 [tenant/acme]"},
		{"write", "POST /v1/undrain?dry_run=true", "", "POST /v1/undrain 200 [node/"}, // this call has no dry runs
		{"write", "POST /v1/routes?dry_run=1&dry_run=0", fixedResponse("r"), "POST /v1/routes 200 [route/r]"},

		// A key in the wrong place.
		{"write", "POST /v1/tenants/" + key + "/remove", "", "POST /v1/tenants/{name}/remove 404 []"},
		{"write", "POST /v1/tenants/" + key, `{"plan": "pro"}`, "POST /v1/tenants/{name} 422 []"},
		{"write", "POST /v1/tenants/acme/keys/revoke", `{"name": "` + key + `"}`, "POST /v1/tenants/{name}/keys/revoke 404 [tenant/acme]"},
		{"write", "POST /v1/routes/delete?name=" + key, "", "POST /v1/routes/delete 404 []"},
		{"write", "POST /v1/" + key, "", "unknown 404 []"},
		{"read", "POST /v1/" + key, "", "unknown 403 []"},

		{"write", "GET /v1/routes?hide_secrets=1", "", ""},
		{"read", "GET /v1/routes", "", ""},
		{"write", "GET /v1/limits", "", ""},
		{"write", "GET /v1/tenants/acme", "", ""},
		{"write", "POST /v1/routes?dry_run=1", fixedResponse("dry"), ""},
		{"unknown", "POST /v1/drain", "", ""},
		{"source", "POST /v1/routes?source=source", fixedResponse("own"), ""},
		{"purge", "POST /v1/features/cache/purge", `{"route": "r"}`, ""},
	} {
		askAs(t, c.role, base, c.request, c.body)
		var page api.AuditPage
		_, answer := askAs(t, "read", base, "GET /v1/audit", "")
		d.decode(string(answer), &page)
		var got string
		for _, r := range page.Records[:len(page.Records)-seen] {
			got += fmt.Sprint(r.Call, " ", r.Status, " ", r.Objects)
			if r.Caller != c.role || r.Role != c.role || r.Address != "127.0.0.1" || page.Incomplete {
				t.Errorf("%s as %s: got %+v", c.request, c.role, r)
			}
		}
		seen = len(page.Records)
		if !strings.HasPrefix(got, c.want) || (c.want == "") != (got == "") {
			t.Errorf("%s as %s: got the record %q, want %q", c.request, c.role, got, c.want)
		}
	}

	_, backup := askAs(t, "write", base, "GET /v1/backup", "") // the node has no keyring, so it is not encrypted
	journal, err := os.ReadFile(filepath.Join(dir, "audit.journal.snapshot"))
	if err != nil {
		t.Fatal(err)
	}
	for name, content := range map[string][]byte{"backup": backup, "journal": journal} {
		if !bytes.Contains(content, []byte("/keys/revoke")) {
			t.Errorf("the %s lacks the records", name)
		}
		if bytes.Contains(content, []byte(key)) || bytes.Contains(content, []byte("token-with-the-role")) {
			t.Errorf("the %s has a key or a token", name)
		}
	}
	for _, role := range []string{"source", "purge", "tenants"} {
		if status, _ := askAs(t, role, base, "GET /v1/audit", ""); status != http.StatusForbidden {
			t.Errorf("the role %s lists the records with the status %d", role, status)
		}
	}
	for _, query := range []string{"object=acme", "object=tenant/", "by=", "since=0s", "after=x", "limit=1001", "caller=ann"} {
		if status, _ := askAs(t, "read", base, "GET /v1/audit?"+query, ""); status != http.StatusBadRequest {
			t.Errorf("?%s: got the status %d", query, status)
		}
	}
}
