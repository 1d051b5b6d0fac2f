package traefik_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/meshgw/meshgw/cmd/meshgw-docker/internal/engine"
	"github.com/meshgw/meshgw/cmd/meshgw-docker/internal/plan"
	"github.com/meshgw/meshgw/cmd/meshgw-docker/internal/traefik"
)

// planFor returns the plan for a container with an upstream. Its labels follow the prefix, and are separated by semicolons.
func planFor(t *testing.T, prefix, labels string) *plan.Plan {
	t.Helper()
	c := engine.Container{ID: "1", Name: "api", Ports: []int{80}, IsRunning: true, Labels: map[string]string{"traefik.enable": "true"}}
	for label := range strings.SplitSeq(labels, ";") {
		name, value, _ := strings.Cut(label, "=")
		c.Labels[prefix+name] = value
	}
	p := plan.New([]engine.Container{c}, func(map[string]string) bool { return true }, plan.Settings{Host: "a"}, new(plan.Cache))
	traefik.Add(p, traefik.Settings{})
	if len(p.Table.Routes) == 0 || len(p.Table.Upstreams) == 0 {
		t.Fatalf("%s: the router is not served: %v", labels, p.Notes)
	}
	return p
}

// Traefik serves //api/users as /api/users. A route with meshgw's default would respond with 400.
func TestRoutesMergeLeadingSlashes(t *testing.T) {
	p := planFor(t, "traefik.http.routers.api.", "rule=Host(`shop.test`) && PathPrefix(`/api`)")
	for _, route := range p.Table.Routes {
		if route.LeadingSlashes != "merge" {
			t.Errorf("%s has leading_slashes %q, want merge", route.Name, route.LeadingSlashes)
		}
	}
}

func TestTLSIsOnInEachSpellingThatTraefikAccepts(t *testing.T) {
	for labels, want := range map[string]string{
		"tls":                           "https",
		"tls;entrypoints=web,websecure": "https",
		"tls=true":                      "https",
		"tls.certresolver=le":           "https",
		"tls=1":                         "http",
		"tls=false":                     "http",
		"tls=false;tls.certresolver=le": "http",
	} {
		var got []string
		for _, route := range planFor(t, "traefik.http.routers.api.", labels).Table.Routes {
			got = append(got, route.Listeners...)
		}
		if !slices.Equal(got, []string{want}) {
			t.Errorf("%s: got the listeners %v, want only %s", labels, got, want)
		}
	}
}

func TestSessionsAreStickyInEachSpellingThatTraefikAccepts(t *testing.T) {
	for labels, want := range map[string]bool{
		"sticky=true":                        true,
		"sticky.cookie":                      true,
		"sticky.cookie=true":                 true,
		"sticky.cookie.name=node":            true,
		"sticky.cookie.httpOnly=true":        true,
		"sticky.cookie=false":                false,
		"sticky=false;sticky.cookie.name=id": false,
		"server.port=80":                     false,
	} {
		upstream := planFor(t, "traefik.http.services.api.loadbalancer.", labels).Table.Upstreams[0]
		if got := upstream.Balance.Sticky != nil; got != want {
			t.Errorf("%s: sticky is %v, want %v", labels, got, want)
		}
	}
}

func TestTheDurationsOfAHealthCheckAreSecondsWithoutAUnit(t *testing.T) {
	p := planFor(t, "traefik.http.services.api.loadbalancer.healthcheck.", "path=/;interval=10;timeout=3")
	check := p.Table.Upstreams[0].HealthCheck
	if time.Duration(check.Interval) != 10*time.Second || time.Duration(check.Timeout) != 3*time.Second {
		t.Errorf("got the interval %v and the timeout %v, want 10s and 3s", check.Interval, check.Timeout)
	}
}

func TestAShortIntervalKeepsTheTimeoutOfAHealthCheck(t *testing.T) {
	p := planFor(t, "traefik.http.services.api.loadbalancer.healthcheck.", "path=/;interval=1s")
	if got := time.Duration(p.Table.Upstreams[0].HealthCheck.Timeout); got != 5*time.Second {
		t.Errorf("got the timeout %v, want Traefik's default of 5s", got)
	}
}
