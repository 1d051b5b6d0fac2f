package monitor_test

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/meshgw/meshgw/cmd/meshgw-kubernetes/internal/monitor"
)

func TestProbesAndMetricsFollowTheWorkOfTheLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := monitor.New()
		get := func(path string) *httptest.ResponseRecorder {
			w := httptest.NewRecorder()
			m.Handler().ServeHTTP(w, httptest.NewRequest(http.MethodGet, path, nil))
			return w
		}
		for _, step := range []struct {
			name           string
			do             func()
			healthy, ready int
			metric         string
		}{
			{"a replica waits", func() { time.Sleep(time.Hour) }, 200, 200, "leader 0"},
			{"it becomes the leader", func() { m.SetLeader(true) }, 200, 503, "leader 1"},
			{"it has written", func() { m.Synced(monitor.Sync{Ingresses: monitor.IngressCounts{Closed: 2}}) }, 200, 200, `ingresses{state="closed"} 2`},
			{"a Service is refused", m.ServiceFailed, 200, 200, `cluster_write_errors_total{kind="service"} 1`},
			{"the mesh is down", func() { m.SyncFailed(errors.New("down")) }, 200, 503, `syncs_total{result="error"} 1`},
			{"it is stuck", func() { time.Sleep(time.Hour) }, 503, 503, "leader 1"},
			{"it loses the Lease", func() { m.SetLeader(false) }, 200, 200, "leader 0"},
		} {
			step.do()
			if healthy, ready := get("/healthz").Code, get("/readyz").Code; healthy != step.healthy || ready != step.ready {
				t.Errorf("%s: got %d and %d, want %d and %d", step.name, healthy, ready, step.healthy, step.ready)
			}
			if metrics := get("/metrics").Body.String(); !strings.Contains(metrics, "\nmeshgw_kubernetes_"+step.metric+"\n") {
				t.Errorf("%s: %s is not in\n%s", step.name, step.metric, metrics)
			}
		}
	})
}
