package settings

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/rs/zerolog"
)

func TestReloadTellsWhatIsTakenAndWhatWaits(t *testing.T) {
	t.Parallel()
	const atStart = "node: {name: a}\nlimits: {max_header: 10000, max_connections: 100}\nlisten: {https: {certificates: [{cert: a, key: b}]}, more: [{name: in, address: ':1'}]}\nacme: {dns_wait: 60s}\n"
	for _, c := range []struct{ name, old, new, taken, waiting string }{
		{"nothing", "", "", "", ""},
		{"a live value", "100}", "5000}", "limits.max_connections", ""},
		{"another value", "10000", "20000", "", "limits.max_header"},
		{"how a value is written", "60s", "1m", "", ""},
		{"a comment and the order", atStart, "# mine\nacme: {dns_wait: 60s}\n" + strings.Replace(atStart, "acme: {dns_wait: 60s}\n", "", 1), "", ""},
		{"some that are gone", "limits: {max_header: 10000, max_connections: 100}\n", "", "limits.max_connections", "limits.max_header"},
		{"one that is new", "name: a", "name: a, zone: z", "", "node.zone"},
		{"the default, written down", "name: a", "name: a, weight: 100", "", ""},
		{"one that a flag overrides", "name: a", "name: a, region: other", "", ""},
		{"one that a variable overrides", "acme:", "log: {level: debug}\nacme:", "", ""},
		{"a certificate", "cert: a", "cert: c", "", "listen.https.certificates"},
		{"a listener", "':1'", "':2'", "", "listen.more"},
	} {
		path := write(t, atStart)
		s := Sources{Flags: map[string][]string{"region": {"eu"}}, Environ: []string{"MESHGW_CONFIG=" + path, "MESHGW_LOG_LEVEL=warn"}}
		if _, err := s.Load(); err != nil {
			t.Fatal(err)
		}
		reload := func(content, taken, waiting string) {
			t.Helper()
			if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
				t.Fatal(err)
			}
			cfg, change, err := s.Reload()
			if err != nil || cfg.Node.Name != "a" || !slices.Equal(change.Taken, strings.Fields(taken)) || !slices.Equal(change.Waiting, strings.Fields(waiting)) {
				t.Errorf("%s: got %+v, want %q and %q, %v", c.name, change, taken, waiting, err)
			}
		}
		edited := strings.Replace(atStart, c.old, c.new, 1)
		reload(edited, c.taken, c.waiting)
		reload(edited, "", c.waiting) // what was taken is in use now
		reload(atStart, c.taken, "")
	}
}

func TestAnEmptiedFileChangesNothing(t *testing.T) {
	t.Parallel()
	path := write(t, "log: {level: debug}\n")
	s := Sources{File: path}
	if _, err := s.Load(); err != nil {
		t.Fatal(err)
	}
	if err := os.Truncate(path, 0); err != nil {
		t.Fatal(err)
	}
	if _, change, err := s.Reload(); !errors.Is(err, ErrSettings) || !strings.Contains(err.Error(), path) {
		t.Errorf("%+v, %v", change, err)
	}
}

func TestReloadTellsMistakesWithTheirPlace(t *testing.T) {
	t.Parallel()
	path := write(t, "node: {name: a}\n")
	s := Sources{File: path}
	if _, err := s.Load(); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte("node: {name: a, regoin: eu}\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, _, err := s.Reload(); err == nil || !strings.Contains(err.Error(), path+`:1:17: unknown key node.regoin`) {
		t.Errorf("got %v", err)
	}
}

func TestSettingsFromAPipeAreReadOnce(t *testing.T) {
	t.Parallel()
	from, to, err := os.Pipe()
	if err == nil {
		_, err = to.WriteString("log: {level: debug}\n")
	}
	if err != nil {
		t.Fatal(err)
	}
	defer from.Close()
	to.Close()
	s := Sources{File: fmt.Sprintf("/dev/fd/%d", from.Fd())}
	if cfg, err := s.Load(); err != nil || cfg.Log.Level != zerolog.DebugLevel {
		t.Fatalf("level %v, %v", cfg.Log.Level, err)
	}
	if _, change, err := s.Reload(); err != nil || len(change.Taken)+len(change.Waiting) > 0 {
		t.Errorf("%+v, %v", change, err)
	}
}
