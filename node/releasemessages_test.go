package node

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/meshgw/meshgw/test/repo"
)

// The messages of 0.10.0 come from the same mesh of two nodes as its data directory and its backup. Monthly counts end
// by the clock, so this test runs on the day on which the samples were written.

// Each file is named after a state, and holds what a node sends to a peer that has none of that state.
func TestTheMessagesOfThePreviousReleaseAreMerged(t *testing.T) {
	t.Parallel()
	const folder = "testdata/release/messages-0.10.0"
	files, err := os.ReadDir(folder)
	if err != nil {
		t.Fatal(err)
	}
	cfg := configWithACME(t)
	cfg.Node.Name = "new"
	foundMesh(t, &cfg)
	whileRunningIn(t, cfg, dayOfSample(t, "0.10.0"), func(n *Node) {
		replicas := gossipStates(n.States())
		for _, file := range files {
			replica, ok := replicas[file.Name()]
			if !ok {
				t.Fatalf("the node has no state %s", file.Name())
			}
			message, err := os.ReadFile(filepath.Join(folder, file.Name()))
			if err := errors.Join(err, replica.Merge(message)); err != nil {
				t.Errorf("%s: %v", file.Name(), err)
			}
		}
		checkSampleOfThePreviousRelease(t, n)
	})
}

// The dumps of these samples have only the statements of the current month.
func TestTheStoredDataOfThePreviousReleaseHasAClosedMonth(t *testing.T) {
	t.Parallel()
	for _, path := range []string{repo.Path(t, sampleDirectories, "0.10.0"), repo.Path(t, sampleBackups, "0.10.0.backup")} {
		s := newSample(t, filepath.Base(path), path)
		// A drained node does not become ready.
		if err := os.RemoveAll(filepath.Join(s.cfg.DataDir, "drain.json")); err != nil {
			t.Fatal(err)
		}
		whileRunningIn(t, s.cfg, s.env, func(n *Node) {
			page := statementsOf(t, n, "2026-11")
			if len(page.Rows) != 1 || page.Rows[0].Tenant != "acme" || page.Rows[0].Used != 11 || page.Incomplete {
				t.Errorf("%s: got %+v, want one complete row with 11 requests of acme", s.name, page)
			}
		})
	}
}

// dayOfSample returns an environment whose clock starts soon after a sample was written.
func dayOfSample(t *testing.T, name string) Environment {
	t.Helper()
	offset := time.Until(environmentOfSample(t, name).Now())
	return Environment{Now: func() time.Time { return time.Now().Add(offset) }}
}

func checkSampleOfThePreviousRelease(t *testing.T, n *Node) {
	t.Helper()
	for path, wants := range map[string][]string{
		"/v1/routes":                     {`"cell_upstreams"`, `"plan_overage"`},
		"/v1/routes/history":             {"the sample"},
		"/v1/tenants/acme":               {`"cell": "c1"`, `"uk"`},
		"/v1/tenants/acme/usage":         {`"used": 50,`, `"extra": 500`}, // both nodes have served some of these requests
		"/v1/tenants/valid/usage":        {`"used": 7,`, `"resets": "2027-01-15T00:00:00Z"`},
		"/v1/tenants/over/usage":         {`"used": 13,`, `"overage": 3`},
		"/v1/tenants/reset/usage":        {`"used": 2,`}, // 20 more requests came before the reset
		"/v1/tenants/own/usage":          {`"used": 5,`, `"limit": 30,`},
		"/v1/tenant-usage":               {`"tenant": "removed"`},
		"/v1/tenant-usage?month=2026-11": {`"used": 11,`}, // a closed month
		"/v1/bans":                       {"203.0.113.7"},
		"/v1/secrets":                    {`"kept"`},
		"/v1/endpoint-sets":              {"127.0.0.1:3000"},
		"/v1/features/maintenance":       {"closed.example"},
		"/v1/features/region-drains":     {"database migration"},
	} {
		for _, want := range wants {
			awaitBody(t, n.addresses.All().Admin+path, want)
		}
	}
	if damaged := n.self.Dir.Damaged(); len(damaged) > 0 {
		t.Errorf("these files are damaged: %q", damaged)
	}
}
