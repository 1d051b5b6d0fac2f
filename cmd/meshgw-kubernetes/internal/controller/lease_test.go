package controller

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"k8s.io/client-go/rest"

	"github.com/meshgw/meshgw/cmd/meshgw-kubernetes/internal/derive"
)

// leaseServer is an API server that stores one Lease for one client.
type leaseServer struct {
	down   atomic.Bool
	stored []byte
}

func (s *leaseServer) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	w.Header().Set("Content-Type", "application/json")
	switch {
	case s.down.Load():
		w.WriteHeader(http.StatusServiceUnavailable)
		return w.Result(), nil
	case r.Method != http.MethodGet:
		body, err := io.ReadAll(r.Body)
		if err != nil {
			return nil, err
		}
		s.stored = body
	case s.stored == nil:
		w.WriteHeader(http.StatusNotFound)
	}
	_, err := w.Write(s.stored)
	return w.Result(), err
}

func TestTheLeaderDoesNotWaitForItsOwnLeaseAfterAnOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server := new(leaseServer)
		config := &rest.Config{Host: "http://api.invalid", Transport: server, ContentConfig: rest.ContentConfig{ContentType: "application/json"}}
		var leading atomic.Bool
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		ended := make(chan error)
		go func() {
			ended <- Lead(ctx, config, derive.Settings{Namespace: "meshgw"}, func(ctx context.Context) {
				leading.Store(true)
				<-ctx.Done()
				leading.Store(false)
			})
		}()
		for _, step := range []struct {
			name  string
			down  bool
			lasts time.Duration
		}{
			{"the start", false, time.Second},
			{"the API server failed", true, 30 * time.Second},
			{"the API server returned", false, 3 * time.Second},
		} {
			server.down.Store(step.down)
			time.Sleep(step.lasts)
			if got := leading.Load(); got == step.down {
				t.Errorf("%v after %s: leading is %t", step.lasts, step.name, got)
			}
		}
		cancel()
		if err := <-ended; err != nil {
			t.Error(err)
		}
	})
}
