package admin

import (
	"context"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/internal/admincalls"
	"github.com/meshgw/meshgw/internal/state/datastate"
)

type completeNode struct{ Node }

func (completeNode) AwaitDataState(context.Context, datastate.State) error { return nil }

// slowDownload holds its memory until the client has taken it.
type slowDownload struct {
	taken chan struct{}
	held  *atomic.Int32
}

func (d slowDownload) ServeHTTP(http.ResponseWriter, *http.Request) { <-d.taken }
func (d slowDownload) Release()                                     { d.held.Add(-1) }

func TestTheRequestsOfALargeCallRunOneAtATime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := slowDownload{make(chan struct{}), new(atomic.Int32)}
		m := newRouter([]admincalls.Call{
			{Pattern: "GET /download", Large: true, Handle: func(*request) (any, error) { d.held.Add(1); return d, nil }},
			{Pattern: "GET /page", Large: true, Handle: admincalls.Show(func() int { return 1 })},
		}, completeNode{}, nil, zerolog.Nop())
		get := func(path string) int {
			w := httptest.NewRecorder()
			m.mux.ServeHTTP(w, withCaller(httptest.NewRequest(http.MethodGet, path, nil), Token{Role: RoleWrite}))
			return w.Code
		}
		for range 1 + maxWaiting {
			go get("/download")
			synctest.Wait()
		}
		if refused, other := get("/download"), get("/page"); refused != 503 || other != 200 {
			t.Errorf("got %d beyond the queue's bound, and %d for another call", refused, other)
		}
		for range 1 + maxWaiting {
			synctest.Wait()
			if held := d.held.Load(); held != 1 {
				t.Errorf("%d requests hold their memory", held)
			}
			d.taken <- struct{}{}
		}
	})
}
