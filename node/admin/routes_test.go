package admin_test

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/node/admin"
)

// slowValidator reports the size of each file that it gets, and validates it until finish is closed.
type slowValidator struct {
	*node
	begun  chan int
	finish chan struct{}
}

func (v slowValidator) Review(doc []byte, _ api.ApplyOptions) ([]api.Mistake, error) {
	v.begun <- len(doc)
	<-v.finish
	return nil, nil
}

func TestLargeRouteFilesTakeTurns(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		routes := slowValidator{node: &node{}, begun: make(chan int, 3), finish: make(chan struct{})}
		server := admin.New(routes.node, routes, nil, true, prometheus.NewRegistry(), zerolog.Nop())
		large := strings.Repeat(" ", 16<<20+1)
		var requests sync.WaitGroup
		for _, doc := range []string{large, large, "{}"} {
			requests.Go(func() {
				r := httptest.NewRequestWithContext(t.Context(), http.MethodPost, "/v1/routes/validate", strings.NewReader(doc))
				r.Header.Set("Content-Type", "application/yaml")
				w := httptest.NewRecorder()
				server.ServeHTTP(w, r)
				if w.Code != http.StatusOK {
					t.Errorf("a file of %d bytes got %d: %s", len(doc), w.Code, w.Body)
				}
			})
			synctest.Wait()
		}
		if got := len(routes.begun); got != 2 {
			t.Errorf("%d files are processed at once, want one large file and the small file", got)
		}
		close(routes.finish)
		requests.Wait()
	})
}
