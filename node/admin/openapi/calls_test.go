package openapi_test

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/admincalls"
	"github.com/meshgw/meshgw/internal/telemetry/logs"
	"github.com/meshgw/meshgw/node"
	"github.com/meshgw/meshgw/node/admin"
	"github.com/meshgw/meshgw/node/settings"
	"github.com/meshgw/meshgw/test/repo"
	"github.com/meshgw/meshgw/test/rig"
)

type call = admincalls.Call

// groups has the tags of the description, which are also the sections on the page of the admin API.
var groups = []string{
	"Status", "Routes", "Canary rollouts", "Nodes", "Joining and revoking", "Stored tenants", "Bans", "Logins",
	"Maintenance mode", "Drained regions", "Drained endpoints", "Envoys", "Response cache", "Endpoint sets and secrets",
	"Keys and certificates", "Admin tokens", "Backups", "Audit log", "Probes and descriptions",
}

// readTable returns the table of a running node, which has the rows of all features.
func readTable(t *testing.T) []call {
	t.Helper()
	address := fmt.Sprintf("127.0.0.1:%d", rig.FreePort(t))
	n := node.New(settings.Config{
		DataDir: t.TempDir(),
		Node:    settings.Identity{Name: "a", Region: "eu", Weight: 100},
		Listen:  settings.Listen{HTTP: "127.0.0.1:0", Admin: address},
		Gossip:  settings.Gossip{Bind: "127.0.0.1:0", Profile: "local"},
		Drain:   settings.Drain{AcceptFor: time.Millisecond, FinishIn: time.Second},
	}, "test", &logs.Log{Events: zerolog.Nop(), Requests: zerolog.Nop()})
	ended := make(chan error, 1)
	go func() { ended <- n.Run(t.Context()) }()
	t.Cleanup(func() {
		if err := <-ended; err != nil {
			t.Error(err)
		}
	})
	client, err := api.New(address, "", nil)
	if err != nil {
		t.Fatal(err)
	}
	for client.Ready(t.Context()) != nil {
		if len(ended) > 0 {
			t.Fatal("the node did not start")
		}
		time.Sleep(10 * time.Millisecond)
	}
	return admin.New(n, nil, nil, false, prometheus.NewRegistry(), zerolog.Nop()).Calls()
}

// described returns the calls of a group, with only the parameters that have a description.
func described(table []call, group string) (calls []call) {
	for _, c := range table {
		if c.Group == group {
			c.Params = slices.DeleteFunc(slices.Clone(c.Params), func(p admincalls.Param) bool { return p.About == "" })
			calls = append(calls, c)
		}
	}
	return calls
}

func TestEveryCallHasRolesAndAnID(t *testing.T) {
	t.Parallel()
	release := regexp.MustCompile(`^\d+\.\d+\.\d+$`)
	ids := map[string]bool{}
	for _, c := range readTable(t) {
		if c.Roles == 0 || c.Handle == nil {
			t.Errorf("%s has no roles or no handler", c.Pattern)
		}
		if c.Since != "" && !release.MatchString(c.Since) {
			t.Errorf("%s has the release %q, want one such as 0.10.0", c.Pattern, c.Since)
		}
		if c.Group == "" {
			continue // package node tests that these are only the pages for people
		}
		if !slices.Contains(groups, c.Group) {
			t.Errorf("%s has the group %q, which the list of groups lacks", c.Pattern, c.Group)
		}
		if c.ID == "" || ids[c.ID] {
			t.Errorf("%s has the ID %q, want one of its own", c.Pattern, c.ID)
		}
		ids[c.ID] = true
	}
}

func TestTheClientHasTheCurrentListOfReleases(t *testing.T) {
	t.Parallel()
	file := repo.Path(t, "api/releases.txt")
	var lines []string
	for _, c := range readTable(t) {
		_, path, _ := strings.Cut(c.Pattern, " ")
		if c.Since != "" {
			lines = append(lines, fmt.Sprintf("%s %s\n", path, c.Since))
		}
		for _, p := range c.Params {
			if p.Since != "" {
				lines = append(lines, fmt.Sprintf("%s?%s %s\n", path, p.Name, p.Since))
			}
		}
	}
	slices.Sort(lines)
	want := "# Generated from the table of admin calls by: go test ./node/admin/openapi -update\n" + strings.Join(slices.Compact(lines), "")
	if got, _ := os.ReadFile(file); string(got) == want {
		return
	}
	if !*update {
		t.Fatal("api/releases.txt is outdated. Run: go test ./node/admin/openapi -update")
	}
	if err := os.WriteFile(file, []byte(want), 0o644); err != nil {
		t.Fatal(err)
	}
}
