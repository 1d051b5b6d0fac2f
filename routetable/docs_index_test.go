package routetable_test

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/test/docpage"
	"github.com/meshgw/meshgw/test/repo"
)

// A guide is a page or a section of the manual that explains some keys.
type guide struct {
	title string
	link  string // relative to docs/
	paths string // such as routes.auth.jwt, separated by spaces
}

// guides returns the guides that the index of keys links to. The keys of a route itself name their guides in keys.go.
// Any other key that is not listed has the guide of the block around it, except for the keys of an upstream itself.
func guides() []guide {
	return []guide{
		{"Routing", "routing.md", "routes"},
		{"Which route answers", "routing.md#which-route-answers", ""},
		{"Open a part of a protected path", "routing.md#open-a-part-of-a-protected-path", ""},
		{"How paths are normalized", "routing.md#how-paths-are-normalized", ""},
		{"Listeners", "routing.md#listeners", "listeners"},
		{"Rewrites, redirects and headers", "rewrites.md", "upstreams.host_header"},
		{"Compression", "compression.md", ""},
		{"Uploads", "uploads.md", ""},
		{"Static files", "static-files.md", ""},
		{"Error pages", "error-pages.md", ""},
		{"Response cache", "cache.md", ""},
		{"Response aggregation", "aggregation.md", ""},
		{"WebSocket, HTTP/2 and gRPC", "websocket-and-grpc.md", "upstreams.protocol"},
		{"Protocol details", "reference/protocols.md", ""},
		{"HTTP/3", "http3.md", "listeners.http3"},
		{"TCP routes", "tcp.md", "listeners.protocol upstreams.proxy_protocol upstreams.tcp_keepalive"},
		{"HTTPS", "https.md", "listeners.tls"},
		{"Customers' domains", "customer-domains.md", ""},
		{"Behind a load balancer", "behind-a-load-balancer.md", "routes.respond.monitor"},

		{"Upstreams", "upstreams.md", "upstreams upstreams.name upstreams.endpoints upstreams.tls upstreams.keepalive"},
		{"Load balancing", "load-balancing.md", "upstreams.balance upstreams.endpoints.backup upstreams.endpoints.keep_sessions"},
		{"Health checks", "health-checks.md", "upstreams.health_check upstreams.circuit_breaker upstreams.outlier " +
			"upstreams.endpoints.check_port upstreams.endpoints.skip_check"},
		{"Timeouts and retries", "timeouts.md", "upstreams.timeouts upstreams.retries"},
		{"Queues of endpoints", "reference/load-balancing.md", "upstreams.max_connections upstreams.max_pending"},
		{"Failover", "failover.md", "upstreams.failover"},
		{"Scale to zero", "scale-to-zero.md", "upstreams.on_demand"},
		{"Outside APIs", "outside-apis.md", "upstreams.credentials"},

		{"Authentication", "authentication.md", "tenants"},
		{"Client certificates", "authentication.md#client-certificates", "listeners.tls.client_ca listeners.tls.host_client_cas " +
			"listeners.tls.client_cert_required listeners.tls.any_client_cert listeners.tls.client_crl listeners.tls.host_client_crls"},
		{"Single sign-on", "login.md", "routes.auth.login routes.auth.introspect"},
		{"Forward auth", "forward-auth.md", "routes.auth.forward"},
		{"MCP servers", "authentication.md#protect-an-mcp-server", "routes.auth.jwt.resource_metadata routes.auth.introspect.resource_metadata"},
		{"CORS and IP lists", "cors-and-ip-lists.md", "access"},

		{"Rate limiting", "limits.md", "limits tenants.limits"},
		{"Counting by status", "counting-by-status.md", "limits.count"},
		{"Token limits", "token-limits.md", "limits.cost limits.weights limits.reserve_max_tokens limits.reserve_output_tokens limits.include_usage"},
		{"Several models at one URL", "models.md", ""},
		{"Rate limit service for Envoy", "envoy.md", "limits.descriptor"},
		{"Overload and memory", "memory.md", "tenants.priority"},
		{"Sell an API", "sell-an-api.md", "tenants.plan limits.plan_rates"},
		{"Monthly quotas", "monthly-quotas.md", "limits.plan_overage"},
		{"Prepaid credits", "credits.md", "limits.credits"},
		{"Cells and data residency", "cells.md", "tenants.cell tenants.regions"},

		{"Canary rollouts", "canary-rollouts.md", "trial"},
		{"Traffic splitting", "canary-rollouts.md#split-traffic-by-weight", ""},
		{"Mirroring", "canary-rollouts.md#mirror-requests", ""},
		{"Logs, metrics and traces", "observability.md", ""},
		{"Teams", "teams.md", "teams upstreams.team limits.team"},
		{"Back up and restore", "backup.md", "owners"},
		{"Warnings", "reference/warnings.md", "upstreams.ignore_warnings limits.ignore_warnings"},
	}
}

// guideOf returns the guide of the key at path.
func guideOf(path []string) (guide, bool) {
	all, shortest := guides(), 1
	if path[0] == "routes" || path[0] == "upstreams" {
		shortest = min(2, len(path))
	}
	ofRouteKey := map[string]string{}
	for _, key := range allRouteKeys() {
		ofRouteKey["routes."+key.Name] = key.Guide
	}
	for n := len(path); n >= shortest; n-- {
		at := strings.Join(path[:n], ".")
		for _, g := range all {
			if slices.Contains(strings.Fields(g.paths), at) || g.link == ofRouteKey[at] {
				return g, true
			}
		}
	}
	return guide{}, false
}

// An indexEntry is a key in one place of a route file.
type indexEntry struct {
	path  []string // ends with the key
	table string   // the link to the table that describes the key, relative to docs/reference/
}

func (e indexEntry) key() string { return e.path[len(e.path)-1] }

func (e indexEntry) parent() string { return strings.Join(e.path[:len(e.path)-1], ".") }

// indexEntries returns all keys in alphabetical order.
func indexEntries() (entries []indexEntry) {
	add := func(parent []string, fields []reflect.StructField, table string) {
		for _, f := range fields {
			entries = append(entries, indexEntry{append(slices.Clone(parent), keyOf(f)), table})
		}
	}
	add(nil, orderedFields(reflect.TypeFor[routetable.Spec]()), "route-file.md#top-level-keys")
	for _, b := range allBlocks() {
		page, groups := b.path[0]+".md", subjects()[b.typ.Name()]
		switch {
		case len(b.path) > 1:
			add(b.path, orderedFields(b.typ), page+b.anchor())
		case groups == nil:
			add(b.path, orderedFields(b.typ), page)
		default:
			for _, s := range groups {
				add(b.path, s.fieldsIn(b.typ), page+"#"+strings.ReplaceAll(strings.ToLower(s.title), " ", "-"))
			}
		}
	}
	slices.SortFunc(entries, func(a, b indexEntry) int {
		return cmp.Or(cmp.Compare(a.key(), b.key()), cmp.Compare(a.parent(), b.parent()))
	})
	return entries
}

// The tests of docpage check that the links of the index lead to pages and headings that exist.
func TestTheReferenceHasAnIndexOfAllKeys(t *testing.T) {
	t.Parallel()
	var page strings.Builder
	letter := ""
	for _, e := range indexEntries() {
		if first := strings.ToUpper(e.key()[:1]); first != letter {
			letter = first
			fmt.Fprintf(&page, "\n## %s\n\n| Key | Table | Guide |\n| --- | --- | --- |\n", letter)
		}
		g, found := guideOf(e.path)
		if !found {
			t.Errorf("the key %s has no guide: add the key, or the guide that its row in keys.go names, to guides in docs_index_test.go", strings.Join(e.path, "."))
		}
		place := "top level"
		if e.parent() != "" {
			place = "`" + e.parent() + "`"
		}
		fmt.Fprintf(&page, "| `%s` | [%s](%s) | [%s](../%s) |\n", e.key(), place, e.table, g.title, g.link)
	}
	if err := docpage.Check(repo.Path(t, "docs/reference/keys.md"), "index", page.String(), *update); err != nil {
		t.Error(err)
	}
}

func TestTheReferenceGivesGuidesOnlyToKeysThatExist(t *testing.T) {
	t.Parallel()
	unlisted := map[string]bool{}
	for _, e := range indexEntries() {
		unlisted[strings.Join(e.path, ".")] = true
	}
	for _, g := range guides() {
		for path := range strings.FieldsSeq(g.paths) {
			if !unlisted[path] {
				t.Errorf("the guide %q lists %s, which is not a key or already has a guide", g.title, path)
			}
			delete(unlisted, path)
		}
	}
}
