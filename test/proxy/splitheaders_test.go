package proxy_test

import (
	"strings"
	"testing"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/routetable"
)

func TestHeadersAreChangedForOneUpstreamOfASplit(t *testing.T) {
	t.Parallel()
	old, next := startRecorder(t, nil), startRecorder(t, nil)
	spec := toUpstream(old.addr)
	spec.Upstreams = append(spec.Upstreams, routetable.Upstream{Name: "next", Endpoints: []routetable.Endpoint{{URL: "http://" + next.addr}}})
	values := func(pairs ...string) map[string]string {
		all := map[string]string{}
		for i := 0; i < len(pairs); i += 2 {
			all[pairs[i]] = pairs[i+1]
		}
		return all
	}
	spec.Routes[0] = routetable.Route{
		Name: "all", RequestHeaders: &routetable.HeaderOps{Set: values("x-both", "route", "x-route", "1"), Remove: []string{"x-gone"}},
		Split: []routetable.Split{{Upstream: "up", Weight: 1}, {
			Upstream: "next", Weight: 1, RequestHeaders: &routetable.HeaderOps{Set: values("x-both", "next", "x-forwarded-proto", "https"), Add: values("x-gone", "back")},
			ResponseHeaders: &routetable.HeaderOps{Set: values("x-canary", "yes")},
		}},
	}
	g := startGateway(t, dataplane.Config{}, spec)
	for _, protocol := range bothProtocols() {
		client := clientOf(t, protocol)
		seen := [2]int{len(old.seen()), len(next.seen())}
		for canary := map[string]bool{}; len(canary) < 2; { // until both have answered
			a, _ := client.ask("GET", "http://"+g.addr, nil)
			canary[a.Header.Get("x-canary")] = true
		}
		for i, c := range []struct {
			up   *recorder
			want string
		}{{old, "x-both: route|x-route: 1|x-forwarded-proto: http"}, {next, "x-both: next|x-route: 1|x-forwarded-proto: https|x-gone: back"}} {
			for _, head := range c.up.seen()[seen[i]:] {
				for field := range strings.SplitSeq(c.want, "|") {
					name, _, _ := strings.Cut(field, ":")
					if strings.Count(head, "\r\n"+name+":") != 1 || !strings.Contains(head, "\r\n"+field+"\r\n") {
						t.Errorf("%s: got %s\nwant %s", protocol, head, c.want)
					}
				}
			}
		}
	}
}

func TestAShareOfASplitGetsAFixedResponse(t *testing.T) {
	t.Parallel()
	up := startRecorder(t, nil)
	spec := toUpstream(up.addr)
	spec.Routes[0] = routetable.Route{
		Name: "all", ResponseHeaders: &routetable.HeaderOps{Set: map[string]string{"x-route": "1"}},
		Split: []routetable.Split{{Upstream: "up", Weight: 3}, {Respond: &routetable.Respond{Status: 500, Body: "broken"}, Weight: 1}},
	}
	g := startGateway(t, dataplane.Config{}, spec)
	for _, protocol := range bothProtocols() {
		client, before, got := clientOf(t, protocol), len(up.seen()), map[int]int{}
		for range 400 {
			a, body := client.ask("GET", "http://"+g.addr, nil)
			got[a.StatusCode]++
			if want := map[int]string{200: "ok", 500: "broken"}[a.StatusCode]; body != want || a.Header.Get("x-route") != "1" {
				t.Fatalf("%s: got %d %q, %v", protocol, a.StatusCode, body, a.Header)
			}
		}
		if got[500] < 50 || got[500] > 150 || len(up.seen())-before != got[200] { // 100 are expected, 6 deviations to each side
			t.Errorf("%s: got %v, and the upstream %d", protocol, got, len(up.seen())-before)
		}
	}
	spec.Routes[0].Split = spec.Routes[0].Split[1:]
	g.publish(t, spec)
	if a, _ := clientOf(t, "HTTP/1.1").ask("GET", "http://"+g.addr, nil); a.StatusCode != 500 {
		t.Errorf("without an upstream: got %d", a.StatusCode)
	}
}
