package proxy_test

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/routetable/routefile"
)

func TestPartsUseTheGroupsOfThePathRegex(t *testing.T) {
	t.Parallel()
	up := startRecorder(t, answerParts)
	file, err := routefile.Decode(nil, routefile.Source{Name: "routes.yaml", Data: fmt.Appendf(nil, `
upstreams: [{name: up, endpoints: [{url: "http://%s"}]}]
routes:
  - {name: up, match: [{path_prefix: /up}], upstream: up}
  - {name: user, match: [{path_regex: "/users/([^/]+)"}], gather: [{name: a, path: /up/profile/$1}, {name: b, path: "/up/orders?user=$1&all"}]}
  - {name: cut, match: [{path_regex: "/v(.*)"}], gather: [{name: a, path: /up/files/$1/info}]}
  - {name: plain, match: [{path: /plain}], gather: [{name: a, path: /up/$1}]}
`, up.addr)})
	if err != nil {
		t.Fatal(err)
	}
	g, client := startGateway(t, dataplane.Config{}, file.Spec), clientOf(t, bothProtocols()[0])
	for path, want := range map[string][]string{
		"/users/7?q=1":     {"/up/orders?user=7&all", "/up/profile/7?q=1"},
		"/users/7&admin=1": {"/up/orders?user=7%26admin%3D1&all", "/up/profile/7&admin=1"},
		"/users/a%20b%3F":  {"/up/orders?user=a%20b%3F&all", "/up/profile/a%20b%3F"},
		"/plain":           {"/up/$1"},
		"/v..":             nil, // would lead to /up/info
	} {
		before := len(up.seen())
		req, err := http.NewRequest(http.MethodGet, "http://"+g.addr+path, http.NoBody)
		if err != nil {
			t.Fatal(err)
		}
		resp, _ := client.do(req)
		var got []string
		for _, head := range up.seen()[before:] {
			got = append(got, strings.Fields(head)[1])
		}
		slices.Sort(got)
		if !slices.Equal(got, want) || (resp.StatusCode == http.StatusBadRequest) != (want == nil) {
			t.Errorf("%s: status %d after requests for %q, want %q", path, resp.StatusCode, got, want)
		}
	}
}
