package tenants_test

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/test/nodetest"
	"github.com/meshgw/meshgw/test/poll"
)

func TestARestartedNodeDoesNotConfirmAChangeForItsAbsentPeer(t *testing.T) {
	t.Parallel()
	p := startPlatform(t, 2)
	poll.Until(t, "the first node has saved its peer", func() bool {
		saved, err := os.ReadFile(filepath.Join(p.dir, "n0", "peers.json"))
		return err == nil && strings.Contains(string(saved), `"n1"`)
	})
	for _, n := range p.nodes {
		n.Kill()
	}
	n := nodetest.Start(t, nodetest.Config{Name: "n0", Program: p.meshgw, Dir: p.dir})
	wait := api.TenantOptions{Wait: "all", Timeout: 100 * time.Millisecond}
	result, err := n.Admin.CreateTenant(t.Context(), "acme", api.TenantSignUp{Plan: "free"}, wait)
	if err != nil || !slices.Equal(result.Wait.Late, []string{"n1"}) {
		t.Errorf("got the wait %+v and the error %v, want n1 to be late", result.Wait, err)
	}
	waiting := n.Admin.WithWait(api.WaitOptions{Wait: "all", Timeout: wait.Timeout})
	ban, err := waiting.Ban(t.Context(), api.BanRequest{CIDR: "192.0.2.1", For: "1m"})
	if err != nil || !slices.Equal(ban.Wait.Late, []string{"n1"}) {
		t.Errorf("got the ban %+v and the error %v, want n1 to be late", ban, err)
	}
}
