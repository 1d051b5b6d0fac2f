package proxy_test

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/routetable"
)

// All fields that the gateway itself adds to a request, and to answers.
const (
	ownOfRequests = "via x-request-id traceparent x-forwarded-for x-forwarded-proto x-forwarded-host max-forwards"
	ownOfAnswers  = "date x-request-id x-meshgw-node x-meshgw-region ratelimit ratelimit-policy x-ratelimit-limit x-ratelimit-remaining x-ratelimit-reset " +
		"access-control-allow-origin etag accept-ranges content-type x-meshgw-error retry-after"
)

func TestEditsHoldForTheFieldsThatTheGatewayAdds(t *testing.T) {
	page := strings.Repeat("compress me ", 200)
	up := startRecorder(t, always("HTTP/1.1 200 OK\r\nContent-Type: text/plain\r\nETag: \"1\"\r\nAccept-Ranges: bytes\r\nTransfer-Encoding: chunked\r\n\r\n960\r\n"+page+"\r\n0\r\n\r\n"))
	set := func(names string) map[string]string {
		all := map[string]string{}
		for name := range strings.FieldsSeq(names) {
			all[name] = "edited"
		}
		return all
	}
	spec := limitedSpec(up.addr, routetable.Limit{Name: "l", Rate: hourly(4)})
	spec.Upstreams[0].Balance = &routetable.Balance{Sticky: &routetable.Sticky{}}
	spec.Routes[0].CORS, spec.Routes[0].Compress = &routetable.CORS{Origins: []string{"https://a.test"}}, &routetable.Compress{}
	for _, removed := range []bool{true, false} {
		requests, answers := &routetable.HeaderOps{Set: set(ownOfRequests)}, &routetable.HeaderOps{Set: set(ownOfAnswers)}
		if removed {
			requests, answers = &routetable.HeaderOps{Remove: strings.Fields(ownOfRequests)}, &routetable.HeaderOps{Remove: strings.Fields(ownOfAnswers)}
		}
		if removed {
			answers.Remove = append(answers.Remove, "vary", "set-cookie")
		} else {
			answers.Set["vary"] = "edited"
		}
		spec.Routes[0].RequestHeaders, spec.Routes[0].ResponseHeaders = requests, answers
		g := startGateway(t, dataplane.Config{Limiter: newLone()}, spec)
		for i := range 5 { // the last one is refused
			a, _, _ := g.dial(t).send("OPTIONS / HTTP/1.1\r\nHost: a\r\nOrigin: https://a.test\r\nMax-Forwards: 3\r\nAccept-Encoding: gzip\r\n\r\n").answer("OPTIONS")
			if want := []int{200, 429}[i/4]; a.StatusCode != want {
				t.Errorf("request %d: %d, want %d", i, a.StatusCode, want)
			}
			if got := strings.Join(a.Header.Values("vary"), ", "); (removed && got != "") || (!removed && !strings.HasPrefix(got, "edited, origin")) {
				t.Errorf("request %d, removed %v: vary is %q", i, removed, got)
			}
			wantCookies := 1
			if removed {
				wantCookies = 0
			}
			if got := a.Header.Values("set-cookie"); a.StatusCode == 200 && len(got) != wantCookies {
				t.Errorf("request %d, removed %v: the cookies are %v, want %d", i, removed, got, wantCookies)
			}
			for name := range strings.FieldsSeq(ownOfAnswers) {
				want := "edited"
				if name == "content-type" && a.StatusCode == 429 {
					want = "application/problem+json" // a route does not relabel the gateway's errors
				}
				if got := a.Header.Values(name); (removed && len(got) > 0) || (!removed && (len(got) != 1 || got[0] != want)) {
					t.Errorf("request %d, removed %v: %s is %q", i, removed, name, got)
				}
			}
		}
		heads := up.seen()
		for name := range strings.FieldsSeq(ownOfRequests) {
			got := valuesOf(heads[len(heads)-1], name)
			if (removed && len(got) > 0) || (!removed && (len(got) != 1 || got[0] != "edited")) {
				t.Errorf("removed %v: %s is %q", removed, name, got)
			}
		}
	}
}

// The gateway of the other region adds nothing that the route has taken away or set.
func TestEditsHoldInOtherRegions(t *testing.T) {
	t.Parallel()
	rec := startRecorder(t, okay)
	spec := inUS(rec.addr)
	edits := map[string]string{"x-request-id": "mine", "x_old_name": "a", "x-meshgw-debug": "b", "forwarded": "for=unknown", "x-forwarded-proto": "https"}
	spec.Routes[0].RequestHeaders = &routetable.HeaderOps{Set: edits, Remove: []string{"via", "traceparent"}}
	eu, _ := pair(t, spec, nil)
	if a, _, _ := eu.dial(t).send(get).answer("GET"); a.StatusCode != 200 {
		t.Fatalf("got %d", a.StatusCode)
	}
	head := rec.seen()[0]
	for _, name := range slices.Sorted(maps.Keys(edits)) {
		if got := valuesOf(head, name); len(got) != 1 || got[0] != edits[name] {
			t.Errorf("%s is %q, want %q", name, got, edits[name])
		}
	}
	for _, name := range []string{"via", "traceparent"} {
		if got := valuesOf(head, name); len(got) > 0 {
			t.Errorf("%s is %q, though it is removed", name, got)
		}
	}
}

func TestAClientCannotSupplyASetHeaderByAnotherSpelling(t *testing.T) {
	t.Parallel()
	rec := startRecorder(t, okay)
	spec := inUS(rec.addr)
	spec.Routes[0].RequestHeaders = &routetable.HeaderOps{
		Set: map[string]string{
			"x_user": "guest", "remote.user": "${request.header.x-copied}", "x_copied": "${request.header.x-copied}",
			"x_request_id": "${request.id}", "content_type": "other",
		},
		Remove: []string{"x_removed"},
	}
	eu, us := pair(t, spec, nil)
	const request = "GET / HTTP/1.1\r\nHost: a\r\nX-User: root\r\nRemote-User: root\r\nX-Copied: 1\r\nX-Removed: 1\r\nContent-Type: a/b\r\n\r\n"
	for i, g := range []*linked{eu, us} {
		if a, _, _ := g.dial(t).send(request).answer("GET"); a.StatusCode != 200 {
			t.Fatalf("got %d", a.StatusCode)
		}
		for name, want := range map[string]int{
			"x-user": 0, "remote-user": 0, "x_user": 1, "remote.user": 1, "x-copied": 1, "x_copied": 1, "x-removed": 0, "x-request-id": 1, "content-type": 1,
		} {
			if got := valuesOf(rec.seen()[i], name); len(got) != want {
				t.Errorf("gateway %d: %s has the values %q, want %d", i, name, got, want)
			}
		}
	}
}

func TestTheHeadersOfARouteReplaceThoseOfEveryAnswer(t *testing.T) {
	headers := map[string]string{"x-request-id": "none", "x-meshgw-node": "hidden", "date": "today", "x-a": "b"}
	g := startGateway(t, dataplane.Config{}, &routetable.Spec{Routes: []routetable.Route{{Name: "r", Respond: &routetable.Respond{Status: 200, Headers: headers}}}})
	a, _, _ := g.dial(t).send(get).answer("GET")
	for name, want := range headers {
		if got := a.Header.Values(name); len(got) != 1 || got[0] != want {
			t.Errorf("%s is %q, want %q", name, got, want)
		}
	}
}

// valuesOf returns the values of the fields of head called name.
func valuesOf(head, name string) (all []string) {
	for line := range strings.SplitSeq(head, "\r\n") {
		if key, value, ok := strings.Cut(line, ": "); ok && strings.EqualFold(key, name) {
			all = append(all, value)
		}
	}
	return all
}
