package proxy_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/routetable"
)

func TestEndpointsGetThePathThatTheTemplateMakes(t *testing.T) {
	up := startRecorder(t, nil)
	spec := toUpstream(up.addr)
	spec.Routes[0].Match = []routetable.Match{{PathRegex: "/img(.*)"}}
	spec.Routes[0].Rewrite = &routetable.Rewrite{PathTemplate: "/files/$1"}
	g := startGateway(t, dataplane.Config{}, spec)
	for _, protocol := range bothProtocols() {
		client := clientOf(t, protocol)
		for path, status := range map[string]int{"/img/a%20b?c=$1": 200, "/img../secret": 400} {
			if resp, _ := client.ask("GET", "http://"+g.addr+path, nil); resp.StatusCode != status {
				t.Errorf("%s %s: %d", protocol, path, resp.StatusCode)
			}
		}
	}
	asked := up.seen()
	if len(asked) != 2 || slices.ContainsFunc(asked, func(head string) bool { return !strings.HasPrefix(head, "GET /files/a%20b?c=$1 ") }) {
		t.Errorf("the endpoint got %q", asked)
	}
}
