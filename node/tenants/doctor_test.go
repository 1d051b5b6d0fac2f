package tenants_test

import (
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/test/nodetest"
	"github.com/meshgw/meshgw/test/poll"
)

// hasFinding reports whether the doctor of a node reports a code.
func hasFinding(t *testing.T, n *nodetest.Node, code string) bool {
	t.Helper()
	diagnosis, err := n.Admin.Doctor(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return slices.ContainsFunc(diagnosis.Checks, func(c api.Check) bool {
		return slices.ContainsFunc(c.Findings, func(f api.Finding) bool { return f.Code == code })
	})
}

// startPair starts the nodes a and b with a monthly quota, and returns the configuration of b too.
func startPair(t *testing.T) (a, b *nodetest.Node, ofB nodetest.Config) {
	t.Helper()
	a = nodetest.Start(t, nodetest.Config{Name: "a", Program: program(t)})
	ofB = nodetest.Config{Name: "b", Program: program(t), Dir: t.TempDir(), Args: []string{"--join", a.Listen.Gossip}}
	b = nodetest.Start(t, ofB)
	a.Apply(`
limits: [{name: calls, key: tenant, rate: 100/month}]
routes: [{name: api, respond: {status: 200}, auth: {api_key: {}}, plans: free, limits: calls}]`)
	return a, b, ofB
}

func TestTheDoctorNamesTheLastStepOfReplacingAMachine(t *testing.T) {
	t.Parallel()
	a, b, ofB := startPair(t)
	signUp, err := a.Admin.CreateTenant(t.Context(), "acme", api.TenantSignUp{Plan: "free"}, api.TenantOptions{Wait: "all"})
	if err != nil {
		t.Fatal(err)
	}
	request, _ := http.NewRequest(http.MethodGet, "http://"+b.Listen.HTTP, nil)
	request.Header.Set("X-Api-Key", signUp.Key)
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		t.Fatal(err)
	}
	response.Body.Close()
	poll.Until(t, "a knows the count of b", func() bool {
		usage, err := a.Admin.TenantUsageIn(t.Context(), "acme", time.Now().UTC().Format("2006-01"))
		return err == nil && len(usage.Limits) > 0 && usage.Limits[0].Used > 0
	})
	b.Kill()
	poll.Until(t, "b has failed", func() bool { return hasFinding(t, a, "node_failed") })
	ofB.Dir = t.TempDir()
	nodetest.Start(t, ofB)
	poll.Until(t, "the doctor misses the counts", func() bool { return hasFinding(t, a, "counts_missing") })
	if _, err := a.Admin.RemoveNode(t.Context(), "b"); err != nil {
		t.Fatal(err)
	}
	poll.Until(t, "the finding ends", func() bool { return !hasFinding(t, a, "counts_missing") })
}

func TestTheDoctorReportsOnlyDamagedFilesThatPeersHaveNotReplaced(t *testing.T) {
	t.Parallel()
	_, b, ofB := startPair(t)
	restartWithDamaged := func(name string) {
		b.Kill()
		path := filepath.Join(ofB.Dir, "b", name)
		if err := os.WriteFile(path, []byte("garbage"), 0o600); err != nil {
			t.Fatal(err)
		}
		ofB.Args = append(ofB.Args, "--bind", b.Listen.Gossip)
		b = nodetest.Start(t, ofB)
		poll.Until(t, name+" is set aside", func() bool {
			_, err := os.Stat(path + ".damaged")
			return err == nil
		})
	}
	restartWithDamaged("bans.snapshot")
	poll.Until(t, "the replaced file has no finding", func() bool { return !hasFinding(t, b, "file_damaged") })
	restartWithDamaged("node-limits.snapshot")
	poll.Until(t, "the local file has a finding", func() bool { return hasFinding(t, b, "file_damaged") })
}
