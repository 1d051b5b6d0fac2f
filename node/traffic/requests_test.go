package traffic_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/telemetry"
	"github.com/meshgw/meshgw/node/members/calls"
	"github.com/meshgw/meshgw/node/settings"
	"github.com/meshgw/meshgw/node/traffic"
)

var now = time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)

func newLister(name string) traffic.RequestLister {
	return traffic.RequestLister{
		Node: settings.Identity{Name: name}, Started: now.Add(-time.Hour), Now: func() time.Time { return now }, Ring: telemetry.NewRing(1000, 1<<20),
	}
}

// put stores a request that has ended some time ago.
func put(l traffic.RequestLister, id string, ago time.Duration, r telemetry.Record) {
	r.RequestID = []byte(id)
	r.Start = now.Add(-ago - r.Took)
	l.Ring.Put(&r, r.Error != "" || r.Failed || r.Took > time.Second)
}

func list(t *testing.T, l traffic.RequestLister, f api.RequestFilter) (ids string, all api.RequestList) {
	t.Helper()
	all, err := l.List(t.Context(), f, l.CallAll != nil)
	if err != nil {
		t.Fatal(err)
	}
	for _, r := range all.Requests {
		ids += " " + r.RequestID
	}
	return strings.TrimSpace(ids), all
}

func TestEachConditionSelectsItsRequests(t *testing.T) {
	l := newLister("a")
	put(l, "old", 20*time.Minute, telemetry.Record{Status: 200, Route: []byte("orders"), Client: netip.MustParseAddr("2001:db8::1")})
	put(l, "slow", 5*time.Second, telemetry.Record{Status: 200, Upstream: "search", Took: 8 * time.Second})
	put(l, "limited", 4*time.Second, telemetry.Record{Status: 429, Tenant: "hooli", Error: "quota_exceeded", Client: netip.MustParseAddr("192.0.2.7")})
	put(l, "broken", 3*time.Second, telemetry.Record{Status: 502, Failed: true, Route: []byte("orders")})
	put(l, "grpc", 2*time.Second, telemetry.Record{Status: 200, Failed: true, GRPCStatus: "INTERNAL"})
	put(l, "forwarded", time.Second, telemetry.Record{Status: 502, Failed: true, FromNode: []byte("b")})
	for f, want := range map[api.RequestFilter]string{
		{}:                               "grpc broken limited slow old",
		{Limit: 2}:                       "grpc broken",
		{Since: 10 * time.Minute}:        "grpc broken limited slow",
		{Route: "orders"}:                "broken old",
		{Route: "order"}:                 "",
		{Route: "orders", Status: "5XX"}: "broken",
		{Status: "failed"}:               "grpc broken",
		{Tenant: "hooli", Status: "429"}: "limited",
		{Error: "quota_exceeded"}:        "limited",
		{Upstream: "search"}:             "slow",
		{SlowerThan: time.Second}:        "slow",
		{Client: "::ffff:192.0.2.7"}:     "limited",
		{Client: "2001:db8::/32"}:        "old",
	} {
		if got, all := list(t, l, f); got != want || all.More != (f.Limit > 0) {
			t.Errorf("%+v: got %q and more %t, want %q", f, got, all.More, want)
		}
	}
}

func TestAnInvalidConditionIsRejected(t *testing.T) {
	for _, f := range []api.RequestFilter{
		{Status: "5x"}, {Status: "xx"}, {Status: "42"}, {Status: "50xx"}, {Client: "hooli"}, {Limit: -1}, {Limit: 501}, {Since: -time.Second},
	} {
		_, err := newLister("a").List(t.Context(), f, false)
		if p, ok := errors.AsType[*api.Problem](err); !ok || p.Status != http.StatusBadRequest {
			t.Errorf("%+v: got %v, want status 400", f, err)
		}
	}
}

func TestTheListOfAMeshHasTheNewestRequestsAndNamesMissingNodes(t *testing.T) {
	a := newLister("a")
	b := newLister("b")
	for i := 100; i > 0; i-- {
		put([]traffic.RequestLister{a, b}[i%2], fmt.Sprint(i), time.Duration(i)*time.Second, telemetry.Record{Status: 200})
	}
	a.CallAll = func(_ context.Context, _ string, request []byte) (all []calls.Result) {
		for _, l := range []traffic.RequestLister{a, b} {
			data, err := l.Serve(request)
			all = append(all, calls.Result{Node: l.Node.Name, Data: data, Err: err})
		}
		return append(all, calls.Result{Node: "away", Err: errors.New("not alive")})
	}
	ids, all := list(t, a, api.RequestFilter{Limit: 5})
	if ids != "1 2 3 4 5" || !all.More || len(all.Nodes) != 2 || all.Nodes[1].AllSeconds != 3600 {
		t.Errorf("got %q, more %t and the nodes %+v", ids, all.More, all.Nodes)
	}
	if len(all.Unanswered) != 1 || !strings.Contains(all.Unanswered[0].Reason, "not alive") {
		t.Errorf("got the unanswered nodes %+v", all.Unanswered)
	}
}

func TestARegionSelectsTheRequestsOfItsNodes(t *testing.T) {
	var nodes []traffic.RequestLister
	for _, region := range []string{"eu", "us", "apac"} {
		l := newLister(region + "-1")
		l.Node.Region = region
		put(l, region, time.Second, telemetry.Record{Status: 200})
		nodes = append(nodes, l)
	}
	eu := nodes[0]
	eu.CallAll = func(_ context.Context, _ string, request []byte) (all []calls.Result) {
		for _, l := range nodes {
			data, err := l.Serve(request)
			all = append(all, calls.Result{Node: l.Node.Name, Data: data, Err: err})
		}
		return all
	}
	ids, all := list(t, eu, api.RequestFilter{Region: "us"})
	if ids != "us" || len(all.Nodes) != 1 {
		t.Errorf("got %q from the nodes %+v, want only the request of us-1", ids, all.Nodes)
	}
}

// flood stores 1,000 rejected requests per second for 20 seconds. A quarter are of the tenant acme.
func flood(l traffic.RequestLister, r telemetry.Record) {
	for i := 20_000; i > 0; i-- {
		r.Tenant = []string{"acme", "acme-2", "acme-2", "acme-2"}[i%4]
		put(l, fmt.Sprint(i), time.Duration(i)*time.Millisecond, r)
	}
}

func TestAFloodOfRejectionsLeavesTheServerErrors(t *testing.T) {
	for _, rejection := range []telemetry.Record{{Status: 429, Error: "quota_exceeded"}, {Status: 503, Error: "overloaded", Failed: true}} {
		l := newLister("a")
		put(l, "broken", time.Minute, telemetry.Record{Status: 500, Failed: true})
		flood(l, rejection)
		ids, all := list(t, l, api.RequestFilter{Status: "500"})
		if h := all.Nodes[0]; ids != "broken" || h.FailedSeconds != 3600 || h.RejectedSeconds > 20 || h.AllSeconds > 20 {
			t.Errorf("after a flood of %d, got %q and %+v", rejection.Status, ids, h)
		}
	}
}

func TestTheRateOfRejectionsIsRightEvenIfTheRecordsOverflow(t *testing.T) {
	l := newLister("a")
	flood(l, telemetry.Record{Status: 429, Error: "quota_exceeded", Limit: "speed"})
	rejected := func(asked string) []api.RejectedClient {
		limits := []api.LimitUse{{Limit: api.Limit{Name: "speed", Refused: 20_000}}}
		l.AddRejected(limits, asked)
		return limits[0].Rejected
	}
	all := rejected("")
	if len(all) != 2 || all[0].Tenant != "acme-2" || all[0].RPS < 700 || all[0].RPS > 800 {
		t.Fatalf("got %+v, want acme-2 first with 750 requests/s", all)
	}
	if got := rejected("tenant=acme"); !slices.Equal(got, all[1:]) {
		t.Errorf("got %+v for one tenant, want %+v", got, all[1:])
	}
}
