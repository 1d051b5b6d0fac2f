//go:build root

package e2e

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/meshgw/meshgw/test/nodetest"
	"github.com/meshgw/meshgw/test/poll"
)

func TestTheDashboardShowsOnlyTheChosenMesh(t *testing.T) {
	t.Parallel()
	production := nodetest.Start(t, nodetest.Config{
		Program: filepath.Join(bin, "meshgw"), Name: "production",
		Routes: "routes: [{name: a, respond: {status: 200}}]",
	})
	broken := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusInternalServerError)
	}))
	defer broken.Close()
	staging := nodetest.Start(t, nodetest.Config{
		Program: filepath.Join(bin, "meshgw"), Name: "staging",
		Routes: `{upstreams: [{name: a, endpoints: ["` + broken.URL + `"]}], routes: [{name: a, upstream: a}]}`,
	})
	other := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "text/plain; version=0.0.4")
		_, _ = w.Write([]byte("process_resident_memory_bytes 1\nprocess_open_fds 1\nprocess_max_fds 2\n"))
	}))
	defer other.Close()
	p := startPrometheusWithJobs(t, map[string][]string{
		"production": {production.Listen.Admin},
		"staging":    {staging.Listen.Admin},
		"other":      {other.Listener.Addr().String()},
	})
	errorRatios := regexp.MustCompile(`^sum\(rate\(meshgw_failed_requests_total`)
	for job, ratio := range map[string]string{"production": "0", "staging": "1"} {
		poll.NoError(t, "the panel Errors shows "+ratio+" for "+job, func() error {
			for _, node := range []*nodetest.Node{production, staging} {
				response, err := http.Get("http://" + node.Listen.HTTP)
				if err != nil {
					return err
				}
				_ = response.Body.Close()
			}
			if n, err := p.query(`count(rate(meshgw_requests_total[30s]) > 0) == 2 and count(up == 1) == 3`); n == 0 {
				return fmt.Errorf("not all jobs have been scraped twice: %w", err)
			}
			for _, query := range dashboard(t, job) {
				if errorRatios.MatchString(query) {
					return p.wantSeries("("+query+") == "+ratio, 1)
				}
			}
			return fmt.Errorf("the dashboard has no query like %s", errorRatios)
		})
	}

	// A job without nodes has no data, so any result has come from another job or another program.
	for _, query := range dashboard(t, "other") {
		query = regexp.MustCompile(` or vector\(0\)$`).ReplaceAllString(query, "")
		if err := p.wantSeries(query, 0); err != nil {
			t.Error(err)
		}
	}
	// Many metrics have no series in this mesh, so also check each selector.
	for _, query := range dashboard(t, "production") {
		for _, selector := range regexp.MustCompile(`(meshgw|process)_\w+(\{job=~"production")?`).FindAllStringSubmatch(query, -1) {
			if selector[2] == "" {
				t.Errorf("%s ignores the job in %s", selector[0], query)
			}
		}
	}
}

func (p *prometheusServer) wantSeries(query string, want int) error {
	var found struct{ Result []any }
	if err := p.ask("/api/v1/query", url.Values{"query": {query}}, &found); err != nil {
		return fmt.Errorf("%s: %w", query, err)
	}
	if len(found.Result) != want {
		return fmt.Errorf("%s: got %v, want %d series", query, found.Result, want)
	}
	return nil
}
