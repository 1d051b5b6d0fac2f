package admin_test

import (
	"net/http/httptest"
	"os"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/node/admin"
)

func TestEveryChangeHasALineThatSaysWhoAndFromWhere(t *testing.T) {
	var log strings.Builder
	tokens, err := admin.ParseTokens("tokens", []byte("ann write "+writeToken+"\nbob read "+readToken+"\n"), os.Getenv)
	if err != nil {
		t.Fatal(err)
	}
	n := &node{}
	s := admin.New(n, n, tokens, false, prometheus.NewRegistry(), zerolog.New(&log))
	lines := func(token, method, path string) string {
		log.Reset()
		r := httptest.NewRequest(method, path, nil)
		r.Header.Set("Authorization", "Bearer "+token)
		r.Header.Set("Content-Type", "application/json")
		s.ServeHTTP(httptest.NewRecorder(), r)
		return log.String()
	}
	if got := lines(writeToken, "POST", "/v1/drain"); !strings.Contains(got, `"by":"ann@192.0.2.1","method":"POST","path":"/v1/drain","status":200,"message":"audit"`) {
		t.Errorf("a change: %s", got)
	}
	if got := lines(readToken, "POST", "/v1/drain"); !strings.Contains(got, `"by":"bob@192.0.2.1"`) || !strings.Contains(got, "rejected") {
		t.Errorf("a change by who may not: %s", got)
	}
	if got := lines("a-token-of-nobody", "GET", "/v1/status"); !strings.Contains(got, `"by":"unknown@192.0.2.1"`) || strings.Contains(got, "a-token-of-nobody") {
		t.Errorf("a stranger: %s", got)
	}
	if got := lines(readToken, "GET", "/v1/status"); got != "" {
		t.Errorf("a look: %s", got)
	}
}
