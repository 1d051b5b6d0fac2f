//go:build servers

package servers

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/test/poll"
)

const meteredRoutes = `
limits:
  - {name: calls, key: tenant, rate: 1000/month}
  - {name: tokens, key: tenant, rate: 100000000/month, cost: llm_tokens, weights: [{model: "*", input: 2, output: 10}]}
defaults:
  route: {auth: {api_key: {}}, plans: pro}
routes:
  - {name: search, match: {path: /search}, limits: calls, upstream: "http://127.0.0.1:9000"}
  - {name: chat, match: {path: /v1/chat/completions}, limits: [calls, tokens], upstream: "http://127.0.0.1:9000"}
  - {name: broken, match: {path: /broken}, limits: calls, upstream: "http://127.0.0.1:9000"}
  - {name: free, match: {path: /free}, upstream: "http://127.0.0.1:9000"}
`

func serveMeteredAPI(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	w.Header().Set("Content-Type", "application/json")
	switch {
	case r.URL.Path == "/broken":
		panic(http.ErrAbortHandler)
	case string(body) == "unknown":
		w.WriteHeader(http.StatusNotFound)
	default:
		fmt.Fprint(w, `{"model": "large-1", "usage": {"prompt_tokens": 100, "completion_tokens": 20}}`)
	}
}

func TestTheRecipeForUsageByDayAddsUpToTheStatements(t *testing.T) {
	t.Parallel()
	const page = "usage-by-day.md"
	s := startSeller(t, meteredRoutes, serveMeteredAPI)
	s.save("usage.sql", blockOf(t, page, "The query", "sql"))
	web := s.signUp("acme", api.TenantSignUp{Plan: "pro", Key: api.TenantKeyRequest{Name: "web"}})
	ci, err := s.nodes[0].Admin.CreateTenantKey(t.Context(), "acme", api.TenantKeyRequest{Name: "ci"}, api.TenantOptions{Wait: "all"})
	s.must(err)
	for node := range s.nodes {
		s.call(node, "/search", web, "", http.StatusOK)
		s.call(node, "/v1/chat/completions", ci.Key, `{"model": "large-1", "messages": []}`, http.StatusOK)
		s.call(node, "/search", "wrong", "", http.StatusUnauthorized)
		s.call(node, "/free", web, "", http.StatusOK)
	}
	s.call(0, "/search", web, "unknown", http.StatusNotFound) // the service's errors count, but not the gateway's
	s.call(0, "/broken", web, "", http.StatusBadGateway)

	// A removed node in another time zone has left a compressed log, whose last line a crash has cut off.
	s.save("logs/gone/access.log.1", `{"time":"2020-02-01T02:00:05+02:00","msg":"request","tenant":"former","route":"search","billed":true,"duration_ms":9000.5}
{"time":"2020-02-01T02:00:05+02:00","msg":"request","tenant":"former","route":"search","cost":7,"via":"a","duration_ms":1}
{"time":"2020-02-01T02:0`)
	if out, err := s.shell("gzip logs/gone/access.log.1"); err != nil {
		t.Fatal(out, err)
	}

	// The days are left out, so that the test also passes at midnight.
	const sums = `SELECT tenant, route, key, model, sum(requests), sum(input_tokens), sum(output_tokens), sum(charged), sum(cost)
		FROM 'usage.csv' WHERE tenant = 'acme' GROUP BY ALL ORDER BY ALL`
	header, shown, _ := strings.Cut(blockOf(t, page, "The query", "text"), "\n")
	want := strings.ReplaceAll(shown, "2027-01-14,", "")
	poll.NoError(t, "the query prints what the page shows", func() error {
		out, err := s.shell(blockOf(t, page, "The query", "sh"))
		if err != nil || !strings.HasPrefix(out, header+"\n2020-01-31,former,search,-,-,1,0,0,0,0\n") || strings.Count(out, "former") != 1 {
			return fmt.Errorf("got %s", out)
		}
		s.save("usage.csv", out)
		if got, _ := s.shell(`duckdb -csv -noheader -c "` + sums + `"`); got != want {
			return fmt.Errorf("got %s, want %s", got, want)
		}
		return nil
	})
	poll.NoError(t, "the statements have the same sums", func() error {
		list, err := s.nodes[1].Admin.AllTenantUsage(t.Context(), api.TenantUsageQuery{})
		used := map[string]int64{}
		for _, row := range list.Rows {
			used[row.Name] += row.Used
		}
		if err == nil && (used["calls"] != 2+3 || used["tokens"] != 800) {
			return fmt.Errorf("got %v", used)
		}
		return err
	})
}
