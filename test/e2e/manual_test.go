package e2e

import (
	"slices"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/test/docpage"
	"github.com/meshgw/meshgw/test/repo"
)

func readPage(t *testing.T, name string) docpage.Page {
	t.Helper()
	page, err := docpage.Read(repo.Path(t, "docs", name))
	if err != nil {
		t.Fatal(err)
	}
	return page
}

func TestTheTutorialsWorkAsWritten(t *testing.T) {
	for _, name := range []string{"getting-started.md", "tutorial-mesh.md", "tutorial-failover.md"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			newReader(t).follow(readPage(t, name), func(string) bool { return true })
		})
	}
}

func TestTheRecipesWorkAsWritten(t *testing.T) {
	t.Parallel()
	page := readPage(t, "recipes.md")
	r := newReader(t)
	// With repeated attempts, the test would not notice that slow start keeps requests from the second server.
	r.once = "Balance the load over healthy servers"
	if !slices.ContainsFunc(page.Blocks, func(block docpage.Block) bool { return block.Section == r.once }) {
		t.Fatalf("%s has no recipe %q", page.Path, r.once)
	}
	r.follow(page, func(string) bool { return true })
}

func TestTheExamplesThatStartTheirOwnNodeWorkAsWritten(t *testing.T) {
	for _, example := range []struct{ page, heading string }{
		{"static-files.md", "Example"},
		{"models.md", "Example: from two providers to a priced plan"},
		{"static-files.md", "Single-page app with an API"},
		{"status-page.md", "Reach the status page from outside"},
	} {
		t.Run(example.heading, func(t *testing.T) {
			t.Parallel()
			newReader(t).follow(readPage(t, example.page), func(section string) bool { return section == example.heading })
		})
	}
}

func TestTheExampleOfWebSocketAuthenticationWorksAsWritten(t *testing.T) {
	t.Parallel()
	r := newReader(t)
	r.follow(readPage(t, "getting-started.md"), func(section string) bool { return strings.HasPrefix(section, "Start a ") })
	r.follow(readPage(t, "websocket-and-grpc.md"), func(section string) bool { return section == "Authenticate a WebSocket" })
}

// The example of a guide needs a running node, and some need the tutorial's service.
func TestTheExamplesOfTheGuidesWorkAsWritten(t *testing.T) {
	for _, name := range []string{
		"aggregation.md", "backup.md", "cache.md", "changes.md", "error-pages.md", "kong.md", "limits.md", "nginx.md",
		"rewrites.md", "route-files.md", "routing.md", "traefik.md", "canary-rollouts.md",
		"upstreams.md", "caddy.md", "haproxy.md", "from-envoy.md", "counting-by-status.md",
		"token-limits.md", "sell-an-api.md", "monthly-quotas.md", "plan-changes.md", "cells.md", "maintenance.md",
		"credits.md", "teams.md",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := newReader(t)
			r.follow(readPage(t, "getting-started.md"), func(section string) bool { return strings.HasPrefix(section, "Start a ") })
			r.follow(readPage(t, name), func(section string) bool { return strings.HasPrefix(section, "Example") })
		})
	}
}
