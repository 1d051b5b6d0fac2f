package admin_test

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/node/admin"
)

// askingNode is a node that can ask others. It finds a problem in every file but "good".
type askingNode struct{ *node }

func (askingNode) CheckMesh(_ context.Context, doc []byte, o api.ApplyOptions) (api.RoutesCheck, error) {
	c := api.NodeCheck{Node: "a", Problems: []api.Mistake{}}
	if string(doc) != "good" {
		c.Problems = append(c.Problems, api.Mistake{Object: "route/r", Detail: "no file"})
	}
	if o.Prune {
		c.Unanswered = "pruned"
	}
	return api.RoutesCheck{Nodes: []api.NodeCheck{c}}, nil
}

func TestTheAnswersOfNodesAboutAFileAreReturned(t *testing.T) {
	n := askingNode{new(node)}
	server := httptest.NewServer(admin.New(n, n, nil, false, prometheus.NewRegistry(), zerolog.Nop()))
	defer server.Close()
	client, err := api.New(server.URL, "", server.Client())
	if err != nil {
		t.Fatal(err)
	}
	for doc, problems := range map[string]int{"good": 0, "bad": 1} {
		got, err := client.Check(t.Context(), []byte(doc), api.ApplyOptions{Prune: true})
		if err != nil || len(got.Nodes) != 1 || len(got.Nodes[0].Problems) != problems || got.Nodes[0].Unanswered != "pruned" {
			t.Errorf("%s: %+v, %v", doc, got, err)
		}
	}
	for query, status := range map[string]int{"?prune=maybe": http.StatusBadRequest, "?strict=1&version=1": http.StatusBadRequest} {
		path := "/v1/routes/check"
		if strings.Contains(query, "version") {
			path = "/v1/routes/rollback"
		}
		if got, body := ask(t, http.MethodPost, server.URL+path+query, "", "Content-Type", "application/json"); got.StatusCode != status {
			t.Errorf("%s%s: %d %s", path, query, got.StatusCode, body)
		}
	}
}
