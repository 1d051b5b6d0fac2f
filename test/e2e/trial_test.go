package e2e

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"github.com/meshgw/meshgw/api"
)

// deadEndpoint is a URL at which nobody listens.
func deadEndpoint(t *testing.T) string {
	t.Helper()
	return "http://" + freePort(t)
}

// onTrial returns the clients, by address, that get the table on trial.
func (p *process) onTrial(ctx context.Context, clients []string) (map[string]bool, error) {
	all := map[string]bool{}
	for _, address := range clients {
		e, err := p.client().Explain(ctx, api.ExplainRequest{URL: "/", Client: address})
		if err != nil {
			return nil, err
		}
		if e.Trial == nil {
			return nil, errors.New("no trial is running")
		}
		all[address] = e.Trial.Candidate
	}
	return all, nil
}

//test:http2
func TestATrialWithADeadUpstreamIsTakenBack(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	behind := []string{"--trusted-proxies", "127.0.0.1/32"}
	a := w.start("a", behind...)
	joined := append(behind, "--join", a.listen.Gossip)
	b, c := w.start("b", joined...), w.start("c", joined...)
	nodes := []*process{a, b, c}
	allSee(t, nodes...)
	w.run("meshgw", "routes", "apply", w.routeFile("routes.yaml", "/", upstream(t, "good").URL), "--admin", a.listen.Admin, "--wait", "all")

	out := w.run("meshgw", "routes", "apply", w.routeFile("bad.yaml", "/", deadEndpoint(t)), "--trial", "25%", "--admin", b.listen.Admin)
	wantIn(t, "apply", out, "25% of the clients", "x-meshgw-preview: ")
	var clients []string
	for i := range 160 {
		clients = append(clients, fmt.Sprintf("10.0.0.%d", i))
	}
	tried, err := c.onTrial(t.Context(), clients)
	if err != nil {
		t.Fatal(err)
	}
	failed := map[string]bool{}
	requests := 0
	took := eventually(t, "the trial is taken back", func() error {
		for i, address := range clients {
			status, err := nodes[(i+requests)%len(nodes)].statusFor(address)
			if err != nil {
				return err
			}
			requests++
			if status == 200 {
				continue
			}
			failed[address] = true
			if !tried[address] {
				t.Errorf("%s is not on trial and gets %d", address, status)
			}
		}
		for _, p := range nodes {
			s, err := p.status()
			if err != nil {
				return err
			}
			if s.Routes.Trial != nil {
				return fmt.Errorf("it goes on at %s: %+v", p.name, s.Routes.Trial)
			}
		}
		return nil
	})
	if len(failed) == 0 {
		t.Error("no request failed")
	}
	t.Logf("%d of %d clients noticed, %d requests in %v", len(failed), len(clients), requests, took)
	for _, address := range clients {
		for _, p := range nodes {
			if status, err := p.statusFor(address); err != nil || status != 200 {
				t.Fatalf("%s gets %d from %s after the trial: %v", address, status, p.name, err)
			}
		}
	}
	shown := w.run("meshgw", "routes", "trial", "show", "--admin", c.listen.Admin)
	wantIn(t, "trial show", shown, "rolled back after", "more requests fail", "route orders: ", "meshgw trace ")
	wantIn(t, "history", w.run("meshgw", "routes", "history", "--admin", c.listen.Admin), "trial ", "rolled back")
	all, err := a.client().Trials(t.Context())
	if err != nil || len(all.Ended) != 1 || len(all.Ended[0].End.Examples) == 0 {
		t.Fatalf("got %+v, %v", all, err)
	}
	wantIn(t, "trace", w.run("meshgw", "trace", all.Ended[0].End.Examples[0].RequestID, "--admin", a.listen.Admin), "table on trial")
	if s, err := a.status(); err != nil || s.Routes.Version != 1 {
		t.Errorf("version %d, %v: the table has changed", s.Routes.Version, err)
	}
}

func TestAPreviewIsAppliedForAll(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	a := w.start("a")
	b := w.start("b", "--join", a.listen.Gossip)
	allSee(t, a, b)
	ctx := t.Context()
	if _, err := a.client().Apply(ctx, routeTo("r", "old"), api.ApplyOptions{Wait: "all"}); err != nil {
		t.Fatal(err)
	}
	begun, err := a.client().Apply(ctx, routeTo("r", "new"), api.ApplyOptions{Trial: &api.TrialOptions{Steps: "0%"}})
	if err != nil || begun.Trial == nil || begun.Trial.Preview == "" {
		t.Fatalf("got %+v, %v", begun, err)
	}
	for _, p := range []*process{a, b} {
		if err := p.answers("/r", "old"); err != nil {
			t.Error(err)
		}
		with := []string{"x-meshgw-preview: " + begun.Trial.Preview}
		if e, err := p.client().Explain(ctx, api.ExplainRequest{URL: "/r", Headers: with}); err != nil || e.Trial == nil || !e.Trial.Candidate {
			t.Errorf("%s explains the preview as %+v, %v", p.name, e, err)
		}
	}
	w.run("meshgw", "routes", "trial", "promote", "--admin", b.listen.Admin)
	eventually(t, "both serve the new table", func() error { return errors.Join(a.answers("/r", "new"), b.answers("/r", "new")) })
	w.run("meshgw", "routes", "rollback", "1", "--wait", "all", "--admin", a.listen.Admin)
	if err := errors.Join(a.answers("/r", "old"), b.answers("/r", "old")); err != nil {
		t.Error(err)
	}
}
