package doctor_test

import (
	"strings"
	"testing"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/node/doctor"
)

func TestWhatManyNodesLackIsOneFinding(t *testing.T) {
	r := well()
	for i := range r.Answers {
		r.Answers[i].Uses = []doctor.Use{{What: doctor.CPU, Used: .85 + float64(i)/20, Limit: 1}, {What: doctor.UpstreamBusy, Of: "http://10.0.0.1", Used: 512, Limit: 512}}
	}
	load := diagnose(r).Checks[3]
	want := []string{
		"eu-1, eu-2, us-1: up to 95 % of the CPU is in use",
		"eu-1, eu-2, us-1: all 512 connections to http://10.0.0.1 are in use",
	}
	if len(load.Findings) != len(want) {
		t.Fatalf("got %+v", load.Findings)
	}
	for i, f := range load.Findings {
		if f.What != want[i] || len(f.Nodes) != 3 {
			t.Errorf("got %+v, want %s", f, want[i])
		}
	}
}

func TestUsersThatAreNotRememberedAreReported(t *testing.T) {
	for used, want := range map[float64]int{199_999: 0, 200_000: 1} {
		r := well()
		r.Answers[0].Uses = []doctor.Use{{What: doctor.LimitUsers, Used: used, Limit: 200_000}}
		if load := diagnose(r).Checks[3]; len(load.Findings) != want {
			t.Errorf("%v users: got %+v", used, load.Findings)
		}
	}
}

func TestAnOverloadedNodeIsOneFinding(t *testing.T) {
	r := well()
	a := &r.Answers[0]
	a.Shedding, a.Uses = true, []doctor.Use{{What: doctor.CPU, Used: .97, Limit: 1}}
	a.Errors = []doctor.Failure{{Error: "overloaded", Count: 900, Last: a.Clock, RequestID: "x"}}
	var found []string
	for _, c := range diagnose(r).Checks {
		for _, f := range c.Findings {
			found = append(found, f.What)
		}
	}
	if want := a.Node + " is overloaded and rejects some of its requests, because it is out of CPU"; len(found) != 1 || found[0] != want {
		t.Errorf("got %q, want %q alone", found, want)
	}
}

func TestANodeThatRespondsIsBusyNotDead(t *testing.T) {
	r := well()
	for _, other := range []string{"eu-1", "eu-2"} {
		m := member(r, other, "us-1")
		m.Status, m.Reached = api.MemberFailed, false
	}
	members := diagnose(r).Checks[2]
	if len(members.Findings) != 1 || !strings.Contains(members.Findings[0].What, "us-1 responds, but too slowly for gossip:") {
		t.Errorf("got %+v", members.Findings)
	}
}

func TestTheMemoryBudgetIsShownAndReportedFromHalf(t *testing.T) {
	r := well()
	r.Answers[0].Uses = []doctor.Use{{What: doctor.MemoryBudget, Used: 20 << 20, Limit: 100 << 20}}
	if load := diagnose(r).Checks[3]; len(load.Findings) > 0 || !strings.HasSuffix(load.Summary, "memory budget is at 20 %") {
		t.Errorf("at 20 %%: got %+v", load)
	}
	r.Answers[0].Uses[0].Used = 60 << 20
	if load := diagnose(r).Checks[3]; len(load.Findings) != 1 || !strings.Contains(load.Findings[0].What, "60 % of the memory budget of 100 MiB") {
		t.Errorf("at 60 %%: got %+v", load)
	}
}

func TestShortagesOfTheLimiterAreReported(t *testing.T) {
	for use, want := range map[doctor.Use]string{
		{What: doctor.LimitTraffic, Used: 8 << 20, Limit: 8 << 20}: "used up their budget of 8 MiB/s",
		{What: doctor.LimitKeys, Used: 200_000, Limit: 200_000}:    "run out of their room for 200000 keys",
	} {
		r := well()
		r.Answers[0].Uses = []doctor.Use{use}
		r.Answers[1].Uses = []doctor.Use{use}
		got := diagnose(r).Checks[3].Findings
		if len(got) != 1 || !strings.HasPrefix(got[0].What, "eu-1, eu-2: limits have recently "+want) {
			t.Errorf("got %+v, want %q", got, want)
		}
	}
}
