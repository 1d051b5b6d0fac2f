package routefile_test

import (
	"testing"

	"github.com/meshgw/meshgw/routetable/routefile"
)

func TestSpellingsOfOtherProxiesAreStoredInTheUsualForm(t *testing.T) {
	t.Parallel()
	const routes = `
routes:
  - name: moved
    match: {path_regex: "/(app)(/.*)"}
    redirect: {path_template: $2}
    request_headers: {add: {x-via: "${UNSET:-} gateway"}}
    response_headers: {by_status: {statuses: [2xx], set: {x-policy: "self ${UNSET:-}"}}}
  - name: fixed
    respond: {status: 200, body: "text ${UNSET:-}", headers: {x-policy: "self ${UNSET:-}"}}
`
	unset := func(string) (string, bool) { return "", false }
	file, err := routefile.Decode(unset, routefile.Source{Name: "routes.yaml", Data: []byte(routes)})
	if err != nil {
		t.Fatal(err)
	}
	moved, fixed := file.Spec.Routes[0], file.Spec.Routes[1]
	for _, pair := range [][2]string{
		{moved.Redirect.PathTemplate, "/$2"},
		{moved.RequestHeaders.Add["x-via"], "gateway"},
		{moved.ResponseHeaders.ByStatus[0].Set["x-policy"], "self"},
		{fixed.Respond.Headers["x-policy"], "self"},
		{fixed.Respond.Body, "text "},
	} {
		if pair[0] != pair[1] {
			t.Errorf("got %q, want %q", pair[0], pair[1])
		}
	}
}
