package routes

import (
	"testing"

	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/internal/state/datadir"
)

// A node that is started with another upstream serves that one.
func TestUpstreamFlagChangesTheTableWhenItChanges(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	for i, url := range []string{"http://127.0.0.1:3000", "http://127.0.0.1:3000", "http://127.0.0.1:4000"} {
		d, err := datadir.Open(dir, zerolog.Nop())
		if err != nil {
			t.Fatal(err)
		}
		cfg := testConfig("")
		cfg.Upstream = []string{url}
		r, err := Open(cfg, d, zerolog.Nop())
		if err == nil {
			err = r.ApplyFile()
		}
		if err != nil {
			t.Fatal(err)
		}
		if got := r.store.Spec().Upstreams[0].Endpoints[0].URL; got != url {
			t.Errorf("start %d: the endpoint is %s, want %s", i+1, got, url)
		}
		if got, want := r.Table().Version(), []uint64{1, 1, 2}[i]; got != want {
			t.Errorf("start %d: version %d, want %d", i+1, got, want)
		}
		d.Close()
	}
}
