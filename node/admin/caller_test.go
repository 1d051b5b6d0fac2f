package admin_test

import (
	"encoding/json"
	"net"
	"net/http"
	"os"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/admincalls"
	"github.com/meshgw/meshgw/node/admin"
)

func TestCallersLearnWhatTheyMayDo(t *testing.T) {
	local, guarded := start(t, &node{}, nil, false), start(t, &node{}, tokens(t), false)
	for name, test := range map[string]struct {
		url     string
		headers []string
		want    api.Caller
	}{
		"local user": {local, nil, api.Caller{Name: "local@", Role: api.RoleWrite}},
		"reader":     {guarded, []string{"Authorization", "Bearer " + readToken}, api.Caller{Name: "reader@", Role: api.RoleRead}},
		"writer":     {guarded, []string{"Authorization", "Bearer " + writeToken}, api.Caller{Name: "writer@", Role: api.RoleWrite}},
	} {
		t.Run(name, func(t *testing.T) {
			_, body := ask(t, "GET", test.url+"/v1/caller", "", test.headers...)
			var got api.Caller
			if err := json.Unmarshal([]byte(body), &got); err != nil || !strings.HasPrefix(got.Name, test.want.Name) || got.Role != test.want.Role {
				t.Errorf("got %s, want %+v", body, test.want)
			}
		})
	}
}

// cachingNode has the endpoint for purges, and another endpoint of a feature.
type cachingNode struct{ *node }

func (cachingNode) AdminCalls() []admincalls.Call {
	accept := admincalls.Show(func() struct{} { return struct{}{} })
	return []admincalls.Call{
		{Pattern: "POST /v1/features/cache/purge", Roles: admincalls.Write | admincalls.Purge, Handle: accept},
		{Pattern: "POST /v1/features/maintenance/on", Roles: admincalls.Write, Handle: accept},
	}
}

func TestAPurgeTokenCanOnlyPurge(t *testing.T) {
	const token = "a-token-that-purges"
	all, err := admin.ParseTokens("tokens", []byte("cms purge "+token), os.Getenv)
	if err != nil {
		t.Fatal(err)
	}
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	n := &node{}
	url := listen(t, ln, admin.New(cachingNode{n}, n, all, false, prometheus.NewRegistry(), zerolog.Nop()))
	for request, want := range map[string]int{
		"POST /v1/features/cache/purge":    http.StatusOK,
		"POST /v1/features/maintenance/on": http.StatusForbidden,
		"POST /v1/routes":                  http.StatusForbidden,
		"GET /v1/routes":                   http.StatusForbidden,
		"GET /v1/status":                   http.StatusForbidden,
		"GET /metrics":                     http.StatusForbidden,
	} {
		method, path, _ := strings.Cut(request, " ")
		if got, body := ask(t, method, url+path, "{}", "Authorization", "Bearer "+token, "Content-Type", "application/json"); got.StatusCode != want {
			t.Errorf("%s: got %d %s, want %d", request, got.StatusCode, body, want)
		}
	}
}
