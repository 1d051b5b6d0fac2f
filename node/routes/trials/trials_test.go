package trials_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"
	"go.uber.org/goleak"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/node/routes"
	"github.com/meshgw/meshgw/node/routes/trials"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/trial"
	_ "github.com/meshgw/meshgw/test/fixedseed"
)

// Fail if a test leaves a goroutine behind.
func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// network has the nodes of a test. Those of one side reach each other.
type network struct {
	mu    sync.Mutex
	nodes []*node
	wait  sync.WaitGroup
}

// node is one node: its trials, with a route table that has no more than a name.
type node struct {
	*trials.Trials
	net      *network
	name     string
	side     int // -1 = it is dead
	stop     chan struct{}
	table    *routetable.Table
	problem  error // of Candidate
	applied  int
	isolated bool
	refuses  bool // what other nodes send
}

func start(t *testing.T, n int) *network {
	t.Helper()
	all := &network{}
	for i := range n {
		one := &node{net: all, name: fmt.Sprintf("n%d", i), stop: make(chan struct{}), table: new(routetable.Table)}
		one.Trials = trials.New(trials.Config{
			Node: one.name, ID: "id-" + one.name, Incarnation: 1, Routes: one, Mesh: one, Now: time.Now, Log: zerolog.New(zerolog.NewTestWriter(t)),
		})
		all.nodes = append(all.nodes, one)
	}
	for _, one := range all.nodes {
		all.wait.Go(func() { one.Run(withStop(t, one.stop)) })
	}
	t.Cleanup(func() {
		for _, one := range all.nodes {
			one.die()
		}
		all.wait.Wait()
	})
	return all
}

func (n *node) die() {
	n.net.mu.Lock()
	defer n.net.mu.Unlock()
	if n.side >= 0 {
		n.side = -1
		close(n.stop)
	}
}

// reached returns the nodes that n reaches, itself included.
func (n *node) reached() (all []*node) {
	n.net.mu.Lock()
	defer n.net.mu.Unlock()
	for _, o := range n.net.nodes {
		if o.side == n.side && n.side >= 0 {
			all = append(all, o)
		}
	}
	return all
}

func (n *node) Members() (all []trials.Member) {
	for _, o := range n.reached() {
		all = append(all, trials.Member{Name: o.name, ID: "id-" + o.name, Self: o == n})
	}
	return all
}

func (n *node) Isolated() bool { return n.isolated }

// Push exchanges what both have, as gossip does after a moment.
func (n *node) Push() {
	for _, o := range n.reached() {
		if o == n || o.refuses || n.refuses {
			continue
		}
		if delta, err := n.Delta(o.Digest()); err == nil && delta != nil {
			_ = o.Merge(delta)
		}
		if delta, err := o.Delta(n.Digest()); err == nil && delta != nil {
			_ = n.Merge(delta)
		}
	}
}

func (n *node) Send(member string, data []byte) {
	for _, o := range n.reached() {
		if o.name == member {
			o.Receive(data)
		}
	}
}

func (n *node) Publish() { n.Serving(n.current()) }

func (n *node) current() *routetable.Table {
	n.net.mu.Lock()
	defer n.net.mu.Unlock()
	return n.table
}

// edit makes a new table, with which the changes of the trial have a problem.
func (n *node) edit(problem error) {
	n.net.mu.Lock()
	n.table, n.problem = new(routetable.Table), problem
	n.net.mu.Unlock()
	n.Publish()
}

func (n *node) Candidate([]trial.Change) (*routetable.Table, error) {
	n.net.mu.Lock()
	defer n.net.mu.Unlock()
	if n.problem != nil {
		return nil, n.problem
	}
	return new(routetable.Table), nil
}

func (n *node) ApplyTrial([]trial.Change, string, string, string) (api.Applied, error) {
	n.net.mu.Lock()
	n.applied++
	n.net.mu.Unlock()
	for _, o := range n.reached() {
		o.edit(routes.ErrApplied)
	}
	return api.Applied{ID: "14@" + n.name}, nil
}

func (n *node) ExplainBy(*routetable.Table, api.ExplainRequest) (api.Explanation, error) {
	return api.Explanation{}, nil
}

// begin begins a trial at 25 % at n.
func (n *node) begin(t *testing.T, step time.Duration) api.Trial {
	t.Helper()
	begun, err := n.Begin(t.Context(), trials.Plan{Steps: []trial.Share{2500}, StepFor: step}, []trial.Change{{Kind: "route", Name: "orders", After: json.RawMessage(`{}`)}}, 12, "ops", "")
	if err != nil {
		t.Fatal(err)
	}
	return begun
}

// load sends requests of all clients to n for some seconds. With the candidate they fail if bad is
// set.
func (n *node) load(seconds int, bad bool) {
	for range seconds {
		s := n.Serving(n.current())
		if s == nil {
			break
		}
		for bucket := range trial.Buckets {
			r := trial.Request{Bucket: bucket, Latency: time.Millisecond, Route: "orders", RequestID: []byte("id")}
			if bad && bucket < trial.CandidateBuckets {
				r.Outcome, r.Error = trial.Failed, "connect_failure"
			}
			s.Counter.Add(&r)
		}
		time.Sleep(time.Second)
	}
	time.Sleep(2 * time.Second) // until all nodes know what came of it
}

// join moves n to a side of the mesh.
func (n *node) join(side int) {
	n.net.mu.Lock()
	defer n.net.mu.Unlock()
	n.side = side
}

// end returns how a trial ended at n; "" if it goes on.
func (n *node) end() string {
	all := n.Show()
	if all.Running != nil || len(all.Ended) == 0 {
		return ""
	}
	return all.Ended[0].End.Kind
}

// Clients returns enough clients for every trial.
func (*node) Clients() int { return 1_000_000 }

func TestABadTrialEndsOnAllNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all := start(t, 3)
		begun := all.nodes[1].begin(t, 0)
		if begun.ID != "13@n1" || begun.Share != .25 || len(begun.Nodes) != 3 || !begun.Nodes[2].Holds || begun.Preview == "" {
			t.Errorf("began as %+v", begun)
		}
		all.nodes[2].load(10, true)
		for _, n := range all.nodes {
			if n.end() != api.TrialTakenBack || n.Serving(n.current()) != nil {
				t.Errorf("%s: %q", n.name, n.end())
			}
		}
		ended := all.nodes[1].Show().Ended[0]
		if e := ended.End; e.Node != "n0" || len(e.Examples) != 1 || e.Examples[0].Route != "orders" || e.Examples[0].RequestID != "id" || ended.Candidate.Failed == 0 || ended.Preview != "" {
			t.Errorf("ended as %+v", ended)
		}
		time.Sleep(2 * time.Hour)
		for _, n := range all.nodes {
			if len(n.Show().Ended) != 0 {
				t.Errorf("%s still knows it after hours", n.name)
			}
		}
	})
}

func TestAGoodTrialIsAppliedOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all := start(t, 3)
		all.nodes[0].begin(t, time.Minute)
		all.nodes[2].load(70, false)
		applied := 0
		for _, n := range all.nodes {
			applied += n.applied
			if n.end() != api.TrialApplied {
				t.Errorf("%s: %q", n.name, n.end())
			}
		}
		if applied != 1 {
			t.Errorf("applied %d times", applied)
		}
	})
}

func TestTheNextNodeDecidesIfTheHomeDies(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all := start(t, 3)
		all.nodes[0].begin(t, 0)
		all.nodes[2].load(3, false)
		all.nodes[0].die()
		all.nodes[2].load(20, true)
		if e := all.nodes[1].Show().Ended; len(e) != 1 || e[0].End.Kind != api.TrialTakenBack || e[0].End.Node != "n1" {
			t.Errorf("got %+v", e)
		}
	})
}

func TestAnEndOnOneSideOfASplitHoldsForBoth(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all := start(t, 4)
		all.nodes[0].begin(t, 0)
		for _, n := range all.nodes[2:] {
			n.join(1)
		}
		all.nodes[3].load(10, true)
		if all.nodes[0].end() != "" || all.nodes[2].end() != api.TrialTakenBack {
			t.Errorf("during the split: %q and %q", all.nodes[0].end(), all.nodes[2].end())
		}
		for _, n := range all.nodes[2:] {
			n.join(0)
		}
		all.nodes[0].Push()
		time.Sleep(2 * time.Second)
		for _, n := range all.nodes {
			if n.end() != api.TrialTakenBack {
				t.Errorf("%s after the split: %q", n.name, n.end())
			}
		}
	})
}

func TestOfTwoTrialsTheFirstGoesOn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all := start(t, 2)
		all.nodes[1].join(1)
		all.nodes[0].begin(t, 0)
		all.nodes[1].begin(t, 0)
		all.nodes[1].join(0)
		all.nodes[0].Push()
		time.Sleep(2 * time.Second)
		for _, n := range all.nodes {
			shown := n.Show()
			if shown.Running == nil || shown.Running.ID != "13@n0" || len(shown.Ended) != 1 || shown.Ended[0].End.Kind != api.TrialOvertaken {
				t.Errorf("%s has %+v", n.name, shown)
			}
		}
		_, err := all.nodes[1].Begin(t.Context(), trials.Plan{Steps: []trial.Share{0}}, nil, 12, "", "")
		if p, ok := errors.AsType[*api.Problem](err); !ok || p.Status != 409 {
			t.Errorf("another trial: %v", err)
		}
	})
}

func TestAnotherEditOfTheSameObjectEndsATrial(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all := start(t, 2)
		all.nodes[0].begin(t, 0)
		all.nodes[1].edit(fmt.Errorf("route orders %w", routes.ErrOverwritten)) // the other one has not heard of it
		time.Sleep(10 * time.Second)
		if got := all.nodes[0].end(); got != "" {
			t.Errorf("ended by one node that is ahead: %q", got)
		}
		if nodes := all.nodes[0].Show().Running.Nodes; nodes[1].Holds || nodes[1].Reason == "" {
			t.Errorf("n1 is shown as %+v", nodes[1])
		}
		all.nodes[0].edit(fmt.Errorf("route orders %w", routes.ErrOverwritten))
		time.Sleep(10 * time.Second)
		for _, n := range all.nodes {
			if n.end() != api.TrialOvertaken {
				t.Errorf("%s: %q", n.name, n.end())
			}
		}
	})
}

func TestATrialThatANodeRefusesEndsWithItsName(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all := start(t, 3)
		all.nodes[2].refuses = true
		all.nodes[1].begin(t, 0)
		time.Sleep(20 * time.Second)
		if got := all.nodes[1].end(); got != "" {
			t.Errorf("ended after 20 s: %q", got)
		}
		time.Sleep(20 * time.Second)
		if e := all.nodes[1].Show().Ended; len(e) != 1 || e[0].End.Kind != api.TrialUnservable || !strings.HasPrefix(e[0].End.Reason, "n2 ") {
			t.Errorf("got %+v", e)
		}
	})
}

func TestLargeTrialsInARowFindRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all := start(t, 2)
		large := []trial.Change{{Kind: "route", Name: "orders", After: json.RawMessage(`"` + strings.Repeat("x", 11<<20) + `"`)}}
		for i := range 5 {
			if _, err := all.nodes[i%2].Begin(t.Context(), trials.Plan{Steps: []trial.Share{100}}, large, 12, "ops", ""); err != nil {
				t.Fatalf("trial %d: %v", i+1, err)
			}
			if _, err := all.nodes[0].Stop("", "by ops"); err != nil {
				t.Fatal(err)
			}
			time.Sleep(2 * time.Minute)
			for _, n := range all.nodes {
				if shown := n.Show(); len(shown.Ended) != i+1 || len(shown.Ended[0].Changes) != 1 || len(n.Digest()) > 4096 {
					t.Errorf("after trial %d %s has %d", i+1, n.name, len(shown.Ended))
				}
				if all, _ := n.Delta(nil); len(all) > 10_000 {
					t.Errorf("%d bytes are left of %d trials", len(all), i+1)
				}
			}
		}
	})
}

func TestUsersGrowPromoteAndStopATrial(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all := start(t, 2)
		a, b := all.nodes[0], all.nodes[1]
		if _, err := a.Grow("", "", "ops"); err == nil {
			t.Error("grew without a trial")
		}
		a.begin(t, 0)
		for share, ok := range map[string]bool{"": false, "20%": false, "60%": false, "x": false} {
			if _, err := b.Grow(share, "", "ops"); (err == nil) != ok {
				t.Errorf("grow %q: %v", share, err)
			}
		}
		if got, err := b.Grow("50%", "", "ops"); err != nil || got.Share != .5 {
			t.Errorf("grow: %+v, %v", got, err)
		}
		time.Sleep(time.Second)
		if got := a.Show().Running.Share; got != .5 {
			t.Errorf("the other node has %v", got)
		}
		if got, err := a.Stop("", "by ops"); err != nil || got.End == nil || got.End.Kind != api.TrialStopped {
			t.Errorf("stop: %+v, %v", got, err)
		}
		a.begin(t, 0)
		if got, err := b.Promote("", "ops"); err != nil || got.ID != "14@n1" {
			t.Errorf("promote: %+v, %v", got, err)
		}
		time.Sleep(time.Second)
		if e := a.Show().Ended[0].End; e.Kind != api.TrialApplied || e.Version != "14@n1" {
			t.Errorf("promoted as %+v", e)
		}
	})
}

func TestAWrongOptionOfATrialIsNamedAsUsersWriteIt(t *testing.T) {
	for want, o := range map[string]api.TrialOptions{
		"trial: a trial can have up to 50%": {Steps: "60%"}, `by: "cookie" is not`: {Steps: "5%", By: "cookie"}, "expect: must be": {Steps: "5%", Expect: "x"},
	} {
		if _, err := trials.ParsePlan(&o); err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("%+v: got %v, want %s", o, err, want)
		}
	}
}

// withStop returns a context that ends with stop.
func withStop(t *testing.T, stop <-chan struct{}) context.Context {
	t.Helper()
	ctx, cancel := context.WithCancel(context.WithoutCancel(t.Context()))
	go func() {
		<-stop
		cancel()
	}()
	return ctx
}
