package issuance_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/meshgw/meshgw/internal/state/crdt"
	"github.com/meshgw/meshgw/node/certificates/issuance"
)

const authority = "https://authority.example/directory"

var noon = time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)

func newStore() *issuance.Store { return issuance.NewStore(authority, func() {}) }

// certificate is one of 90 days that an order begun at the given time brought.
func certificate(begun time.Time) issuance.Certificate {
	return issuance.Certificate{Chain: "chain", Key: "key", Life: issuance.Life{
		From: begun, Until: begun.Add(90 * 24 * time.Hour), Renew: begun.Add(60 * 24 * time.Hour), Ordered: begun,
	}}
}

func alone() issuance.View { return issuance.View{Self: "a", Nodes: []string{"a"}} }

// due reports whether name is ordered at a time, and when it is planned else.
func due(s *issuance.Store, now time.Time, view issuance.View, name string) (bool, time.Duration) {
	names, next := s.Plan(now, view, []string{name})
	return len(names) == 1, next.Sub(now)
}

func TestOneNode(t *testing.T) {
	t.Parallel()
	s := newStore()
	if is, _ := due(s, noon, alone(), "shop.example"); !is {
		t.Fatal("a name without a certificate is not due")
	}
	begun, ok := s.Begin(noon, alone(), "shop.example")
	if !ok {
		t.Fatal("the order does not begin")
	}
	s.Succeed("a", "shop.example", certificate(begun))
	for _, tt := range []struct {
		after time.Duration
		want  bool
	}{{time.Second, false}, {59 * 24 * time.Hour, false}, {60 * 24 * time.Hour, true}, {91 * 24 * time.Hour, true}} {
		if is, _ := due(s, noon.Add(tt.after), alone(), "shop.example"); is != tt.want {
			t.Errorf("due after %v: %v, want %v", tt.after, is, tt.want)
		}
	}
}

func TestWaitsAfterFailures(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		failure issuance.Failure
		want    []time.Duration
	}{
		"refused":   {issuance.Failure{Problem: "no", Refused: true}, []time.Duration{10 * time.Minute, time.Hour, 2 * time.Hour, 4 * time.Hour, 8 * time.Hour, 12 * time.Hour, 12 * time.Hour}},
		"unreached": {issuance.Failure{Problem: "no answer"}, []time.Duration{10 * time.Second, 20 * time.Second, 40 * time.Second, 80 * time.Second, 160 * time.Second, 5 * time.Minute}},
		"limited":   {issuance.Failure{Problem: "too many", Refused: true, Limit: issuance.DomainLimit, Retry: noon.Add(3 * time.Hour)}, []time.Duration{3 * time.Hour, 10 * time.Minute}},
	} {
		s, now := newStore(), noon
		for i, want := range tt.want {
			begun, ok := s.Begin(now, alone(), "shop.example")
			if !ok {
				t.Fatalf("%s: order %d does not begin", name, i+1)
			}
			retry := s.Fail(now, "a", "shop.example", begun, tt.failure)
			if got := retry.Sub(now); got != want {
				t.Errorf("%s: %v after failure %d, want %v", name, got, i+1, want)
			}
			if is, _ := due(s, retry.Add(-time.Second), alone(), "shop.example"); is {
				t.Errorf("%s: ordered again before the time", name)
			}
			now = retry
		}
	}
}

func TestAnOutageDoesNotLengthenTheWaitAfterARefusal(t *testing.T) {
	t.Parallel()
	s, now := newStore(), noon
	for range 20 {
		begun, _ := s.Begin(now, alone(), "shop.example")
		now = s.Fail(now, "a", "shop.example", begun, issuance.Failure{Problem: "no answer"})
	}
	begun, _ := s.Begin(now, alone(), "shop.example")
	if got := s.Fail(now, "a", "shop.example", begun, issuance.Failure{Problem: "no", Refused: true}).Sub(now); got != 10*time.Minute {
		t.Errorf("%v after the first refusal", got)
	}
}

// Let's Encrypt allows five failed validations of a name an hour; an order may fail two.
func TestFailuresStayBelowTheLimitOfAnHour(t *testing.T) {
	t.Parallel()
	s, now := newStore(), noon
	var orders []time.Time
	for range 8 {
		begun, _ := s.Begin(now, alone(), "shop.example")
		orders = append(orders, now)
		now = s.Fail(now, "a", "shop.example", begun, issuance.Failure{Problem: "no", Refused: true})
	}
	for i := 2; i < len(orders); i++ {
		if orders[i].Sub(orders[i-2]) < time.Hour {
			t.Errorf("three orders within an hour: %v", orders[i-2:i+1])
		}
	}
}

func TestALimitHoldsBackOtherNamesOfTheDomain(t *testing.T) {
	t.Parallel()
	s := newStore()
	begun, _ := s.Begin(noon, alone(), "a.shop.example")
	until := s.Fail(noon, "a", "a.shop.example", begun, issuance.Failure{Problem: "too many", Refused: true, Limit: issuance.DomainLimit, Retry: noon.Add(3 * time.Hour)})
	later := noon.Add(time.Hour)
	if names, _ := s.Plan(later, alone(), []string{"a.shop.example", "b.shop.example", "other.example.net"}); !slices.Equal(names, []string{"other.example.net"}) {
		t.Errorf("due are %v", names)
	}
	if got := s.Status(later, alone(), []string{"b.shop.example"})[0]; got.Problem == "" || !got.Retry.Equal(until) {
		t.Errorf("the status does not name the limit: %+v", got)
	}
	begun, _ = s.Begin(noon, alone(), "shop.co.uk")
	s.Fail(noon, "a", "shop.co.uk", begun, issuance.Failure{Problem: "too many", Refused: true, Limit: issuance.DomainLimit, Retry: until})
	if is, _ := due(s, later, alone(), "other.co.uk"); !is {
		t.Error("a limit holds back the domain of somebody else")
	}
	if names, _ := s.Plan(until, alone(), []string{"a.shop.example", "b.shop.example"}); len(names) != 2 {
		t.Errorf("after the limit only %v are due", names)
	}
	s.RetryNow()
	if names, _ := s.Plan(later, alone(), []string{"a.shop.example"}); len(names) != 0 {
		t.Error("an operator's retry overruns the limit of the authority")
	}
}

func TestALimitOfANameHoldsBackNoOther(t *testing.T) {
	t.Parallel()
	s := newStore()
	begun, _ := s.Begin(noon, alone(), "a.shop.example")
	s.Fail(noon, "a", "a.shop.example", begun, issuance.Failure{Problem: "too many", Refused: true, Limit: issuance.NameLimit, Retry: noon.Add(3 * time.Hour)})
	if names, _ := s.Plan(noon.Add(time.Hour), alone(), []string{"a.shop.example", "b.shop.example"}); !slices.Equal(names, []string{"b.shop.example"}) {
		t.Errorf("due are %v", names)
	}
}

func TestALimitOfTheAccountHoldsBackAllNames(t *testing.T) {
	t.Parallel()
	s, until := newStore(), noon.Add(36*time.Second)
	for name, age := range map[string]time.Duration{"renewed.example": 60 * 24 * time.Hour, "ending.example": 90*24*time.Hour - time.Second} {
		s.Succeed("a", name, certificate(noon.Add(-age)))
	}
	names := []string{"a.example", "b.example", "ending.example", "renewed.example"}
	begun, _ := s.Begin(noon, alone(), "a.example")
	s.Fail(noon, "a", "a.example", begun, issuance.Failure{Problem: "too many", Refused: true, Limit: issuance.AccountLimit, Retry: until})
	due, _ := s.Plan(noon, alone(), names)
	if !slices.Equal(due, []string{"ending.example"}) {
		t.Errorf("due are %v", due)
	}
	if _, ok := s.Begin(noon, alone(), "b.example"); ok {
		t.Error("an order begins that was planned before the limit was known")
	}
	if got := s.Status(noon, alone(), names)[1]; got.Problem == "" || !got.Retry.Equal(until) {
		t.Errorf("the status does not name the limit: %+v", got)
	}
	if due, _ := s.Plan(until, alone(), names); len(due) != len(names) {
		t.Errorf("after the limit only %v are due", due)
	}
}

func TestANameThatWasRefusedInASplitIsOrderedAgainAfterIt(t *testing.T) {
	t.Parallel()
	s, view := newStore(), issuance.View{Self: "a", Nodes: []string{"a"}}
	refuse := func(at time.Time) {
		t.Helper()
		begun, ok := s.Begin(at, view, "shop.example")
		if !ok {
			t.Fatal("the order does not begin")
		}
		s.Fail(at, "a", "shop.example", begun, issuance.Failure{Problem: "no", Refused: true})
	}
	refuse(noon)
	healed := noon.Add(time.Minute)
	if is, _ := due(s, healed, view, "shop.example"); is {
		t.Fatal("it is ordered again while nodes are absent")
	}
	view.Returned = healed
	refuse(healed.Add(5 * time.Second))
	view.Returned = healed.Add(time.Minute)
	if is, _ := due(s, healed.Add(2*time.Minute), view, "shop.example"); is {
		t.Error("a second refusal does not count either")
	}
}

func TestRetryNow(t *testing.T) {
	t.Parallel()
	s := newStore()
	begun, _ := s.Begin(noon, alone(), "shop.example")
	s.Fail(noon, "a", "shop.example", begun, issuance.Failure{Problem: "no", Refused: true})
	s.RetryNow()
	if is, _ := due(s, noon.Add(time.Second), alone(), "shop.example"); !is {
		t.Error("the name still waits")
	}
}

func TestNamesWithoutRoomAreRefusedAloud(t *testing.T) {
	t.Parallel()
	s := newStore()
	s.Succeed("a", "old.example", certificate(noon))
	var others []byte
	for i := range 2 * issuance.MaxNames {
		others = crdt.Entry{Key: fmt.Sprint("another/certificate/", i), Version: 1, Value: []byte("{}")}.Append(others)
	}
	if err := s.Merge(others); err != nil || !s.IsFull() {
		t.Fatalf("there is room, or not all is taken from other nodes: %v", err)
	}
	names := []string{"new.example", "old.example"}
	if due, _ := s.Plan(noon.Add(60*24*time.Hour), alone(), names); !slices.Equal(due, []string{"old.example"}) {
		t.Errorf("due are %v, want only the renewal", due)
	}
	if got := s.Status(noon, alone(), names); got[1].Problem != "" || !strings.Contains(got[0].Problem, "no room") {
		t.Errorf("the status is %+v", got)
	}
}

func TestNamesAreSharedOut(t *testing.T) {
	t.Parallel()
	nodes, count, moved := []string{"a", "b", "c"}, map[string]int{}, 0
	for i := range 3000 {
		name := fmt.Sprintf("n%d.example", i)
		owner := issuance.View{Nodes: nodes}.Owner(name)
		count[owner]++
		if left := (issuance.View{Nodes: nodes[:2]}).Owner(name); owner != "c" && left != owner {
			moved++
		}
	}
	if len(count) != 3 || min(count["a"], count["b"], count["c"]) < 800 || moved > 0 {
		t.Errorf("shares %v; %d names moved that had not to", count, moved)
	}
}

func TestAStoreOfAnotherAuthorityIsLeftAlone(t *testing.T) {
	t.Parallel()
	s, other := newStore(), issuance.NewStore("https://other.example/directory", func() {})
	begun, _ := s.Begin(noon, alone(), "shop.example")
	s.Succeed("a", "shop.example", certificate(begun))
	s.SetAccount(noon, "key")
	if err := other.Restore(s.Snapshot()); err != nil {
		t.Fatal(err)
	}
	if is, _ := due(other, noon, alone(), "shop.example"); !is || other.Account() != "" {
		t.Error("records of another authority count")
	}
}

func TestClean(t *testing.T) {
	t.Parallel()
	s := newStore()
	for _, name := range []string{"old.example", "failed.example"} {
		begun, _ := s.Begin(noon, alone(), name)
		if name == "old.example" {
			s.Succeed("a", name, certificate(begun))
		} else {
			s.Fail(noon, "a", name, begun, issuance.Failure{Problem: "no", Refused: true})
		}
	}
	s.SetAccount(noon, "key")
	s.Clean(noon.Add(90*24*time.Hour), nil)
	if len(s.Certificates()) != 1 {
		t.Error("a valid certificate is gone")
	}
	s.Clean(noon.Add(100*24*time.Hour), []string{"new.example", "old.example"})
	if len(s.Certificates()) != 1 {
		t.Error("a node whose clock is wrong takes a certificate that is in use from all")
	}
	s.Clean(noon.Add(100*24*time.Hour), nil)
	if len(s.Certificates()) != 0 || s.Account() != "key" {
		t.Error("an expired certificate is left, or the account is gone")
	}
	if got := s.Status(noon, alone(), []string{"failed.example"})[0]; got.Problem != "" {
		t.Errorf("an old failure is left: %+v", got)
	}
}

func TestWhatWasCleanedDoesNotComeBackAndLeavesNothing(t *testing.T) {
	t.Parallel()
	a, b := newStore(), newStore()
	begun, _ := a.Begin(noon, alone(), "old.example")
	a.Succeed("a", "old.example", certificate(begun))
	a.SetScope("a", issuance.Scope{Select: []string{"auto"}})
	a.SetScope("gone", issuance.Scope{Select: []string{"auto"}})
	if err := b.Restore(a.Snapshot()); err != nil {
		t.Fatal(err)
	}
	a.Clean(noon, nil) // it sees the nodes for the first time
	end := noon.Add(100 * 24 * time.Hour)
	a.Plan(end, alone(), nil)
	a.Clean(end, nil)
	if err := a.Merge(b.Snapshot()); err != nil || len(a.Certificates()) != 0 || len(a.Scopes()) != 1 {
		t.Errorf("a peer brought back what has ended: %v, %v, %v", a.Certificates(), a.Scopes(), err)
	}
	empty := newStore()
	empty.SetScope("a", issuance.Scope{Select: []string{"auto"}})
	if size := len(a.Snapshot()); size != len(empty.Snapshot()) {
		t.Errorf("%d bytes are left, want %d", size, len(empty.Snapshot()))
	}
}

func TestAWrongClockHoldsNobodyBack(t *testing.T) {
	t.Parallel()
	wrong, nodes := noon.Add(1000*24*time.Hour), []string{"a", "b"}
	for name, failure := range map[string]issuance.Failure{
		"running.example": {},
		"failed.example":  {Problem: "no", Refused: true},
		"limited.example": {Problem: "too many", Refused: true, Limit: issuance.DomainLimit},
	} {
		s, owner := newStore(), issuance.View{Nodes: nodes}.Owner(name)
		other := nodes[1-slices.Index(nodes, owner)]
		begun, ok := s.Begin(wrong, issuance.View{Self: other, Nodes: []string{other}}, name)
		if !ok {
			t.Fatalf("%s is not ordered", name)
		}
		if failure.Problem != "" {
			s.Fail(wrong, other, name, begun, failure)
		}
		if is, _ := due(s, noon, issuance.View{Self: owner, Nodes: nodes}, name); !is {
			t.Errorf("%s waits until the wrong time has come", name)
		}
	}
}

func TestNobodyWaitsForAnOrderThatARestartInterrupted(t *testing.T) {
	t.Parallel()
	nodes, name := []string{"a", "b"}, "shop.example"
	owner := issuance.View{Nodes: nodes}.Owner(name)
	other := nodes[1-slices.Index(nodes, owner)]
	s, view := newStore(), issuance.View{Self: owner, Nodes: nodes}
	if _, ok := s.Begin(noon, issuance.View{Self: other, Nodes: []string{other}}, name); !ok {
		t.Fatal("the order does not begin")
	}
	for _, interrupted := range []bool{false, true} {
		if s.Abandon(other, func(string) bool { return !interrupted }) != interrupted {
			t.Errorf("interrupted %v: abandoned %v", interrupted, !interrupted)
		}
		if is, _ := due(s, noon.Add(time.Second), view, name); is != interrupted {
			t.Errorf("interrupted %v: due %v", interrupted, is)
		}
	}
}

func TestTheAuthorityMovesARenewal(t *testing.T) {
	t.Parallel()
	const day = 24 * time.Hour
	for wanted, want := range map[time.Duration]time.Duration{0: 0, 70 * day: 70 * day, 95 * day: 72 * day} {
		s, old := newStore(), certificate(noon)
		s.Succeed("a", "shop.example", old)
		s.SetRenewal("shop.example", old.Life, noon.Add(wanted))
		if got := s.Certificates()["shop.example"].Renew.Sub(noon); got != want {
			t.Errorf("wanted after %v: renewed after %v, want %v", wanted, got, want)
		}
		next := certificate(noon.Add(60 * day))
		next.Chain = "next"
		s.Succeed("a", "shop.example", next)
		s.SetRenewal("shop.example", old.Life, noon)
		if got := s.Certificates()["shop.example"]; !got.Renew.Equal(next.Renew) {
			t.Errorf("the answer for the old certificate moves the renewal of the new one to %v", got.Renew)
		}
	}
}

func TestOnlyANodeThatTakesOverGetsTheNamesOfAnUnreachableNode(t *testing.T) {
	t.Parallel()
	view := issuance.View{Nodes: []string{"bad", "new", "old"}}
	reported := view
	reported.Scopes = map[string]issuance.Scope{"bad": {TakesOver: true, Unreachable: true}, "new": {TakesOver: true}, "old": {}}
	for i := range 30 {
		name := fmt.Sprintf("n%d.example", i)
		if want := strings.Replace(view.Owner(name), "bad", "new", 1); reported.Owner(name) != want {
			t.Errorf("%s goes to %s, want %s", name, reported.Owner(name), want)
		}
	}
}

func TestTheAgendaHasOnlyNamesThatAreDueSoon(t *testing.T) {
	t.Parallel()
	s := newStore()
	s.Succeed("a", "shop.example", certificate(noon))
	listed := []string{"new.example", "shop.example"}
	check := func(now time.Time, want ...string) {
		t.Helper()
		if got := s.Agenda(now, listed); !slices.Equal(got, want) {
			t.Errorf("at %v: got %v, want %v", now, got, want)
		}
	}
	check(noon, "new.example")
	s.SetRenewal("shop.example", certificate(noon).Life, noon.Add(time.Minute))
	check(noon, listed...)
	s.Succeed("a", "shop.example", certificate(noon))
	check(noon, "new.example")
	check(noon.AddDate(0, 0, 60), listed...)
}
