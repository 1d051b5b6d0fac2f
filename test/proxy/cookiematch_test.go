package proxy_test

import (
	"net/http"
	"testing"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/test/tabletest"
)

func TestACookieChoosesTheRoute(t *testing.T) {
	canary := tabletest.Respond("canary", nil, routetable.Match{Cookies: []routetable.NameValue{{Name: "canary", Value: "always"}}})
	canary.Respond.Status = 202
	g := startGateway(t, dataplane.Config{}, &routetable.Spec{Routes: []routetable.Route{canary, tabletest.Respond("others", nil)}})
	for _, protocol := range bothProtocols() {
		client := clientOf(t, protocol)
		for value, status := range map[string]int{"always": 202, "never": 200} {
			req, err := http.NewRequest(http.MethodGet, "http://"+g.addr, nil)
			if err != nil {
				t.Fatal(err)
			}
			req.AddCookie(&http.Cookie{Name: "session", Value: "1"})
			req.AddCookie(&http.Cookie{Name: "canary", Value: value})
			if resp, _ := client.do(req); resp.StatusCode != status {
				t.Errorf("%s, canary=%s: got %d, want %d", protocol, value, resp.StatusCode, status)
			}
		}
	}
}
