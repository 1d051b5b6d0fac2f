package routes

import (
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/state/datadir"
)

// mortalNode is a node whose process ends and starts again.
type mortalNode struct {
	*Routes
	t    *testing.T
	path string
	now  time.Time
}

// start begins a run after the last one was killed, or crashed with this output.
func (n *mortalNode) start(crash string) {
	n.t.Helper()
	if n.Routes != nil {
		n.dir.BeforeClose(nil)
		n.end()
	}
	err := os.WriteFile(filepath.Join(n.path, "crash.txt"), []byte(crash), 0o600)
	d, openErr := datadir.Open(n.path, zerolog.Nop())
	if err = errors.Join(err, openErr); err != nil {
		n.t.Fatal(err)
	}
	cfg := testConfig("")
	cfg.Now = func() time.Time { return n.now }
	if n.Routes, err = Open(cfg, d, zerolog.Nop()); err != nil {
		n.t.Fatal(err)
	}
}

// end ends a run in order.
func (n *mortalNode) end() { n.dir.Close() }

// serveFor has the table in service for a time.
func (n *mortalNode) serveFor(d time.Duration) {
	n.t.Helper()
	n.probation.serving(n.Table().Digest())
	err := n.saveProven()
	n.now = n.now.Add(d)
	if err = errors.Join(err, n.saveProven()); err != nil {
		n.t.Fatal(err)
	}
}

// apply applies routes, given as NAME=BODY.
func (n *mortalNode) apply(routes ...string) string {
	n.t.Helper()
	var all []string
	for _, r := range routes {
		name, body, _ := strings.Cut(r, "=")
		all = append(all, "{name: "+name+", respond: {status: 200, body: "+body+"}}")
	}
	applied, err := n.Apply(n.t.Context(), []byte("routes: ["+strings.Join(all, ", ")+"]"), api.ApplyOptions{})
	if err != nil {
		n.t.Fatal(err)
	}
	return applied.ID
}

// serves fails the test unless these routes, given as NAME=BODY, are in service.
func (n *mortalNode) serves(want string) {
	n.t.Helper()
	var got []string
	for _, r := range n.Table().CompiledRoutes() {
		got = append(got, r.Name+"="+string(r.Respond.Body))
	}
	if text := strings.Join(got, " "); text != want {
		n.t.Errorf("serves %q, want %q", text, want)
	}
}

func newMortalNode(t *testing.T) *mortalNode {
	t.Helper()
	n := &mortalNode{t: t, path: t.TempDir(), now: time.Unix(1_000_000, 0)}
	n.start("")
	t.Cleanup(func() { n.dir.Close() })
	return n
}

func TestANodeThatDiesOfATableStartsWithTheLastOneThatServed(t *testing.T) {
	t.Parallel()
	n := newMortalNode(t)
	n.apply("r=good")
	n.serveFor(provenAfter)
	bad := n.apply("r=bad", "s=new")
	n.start("panic: of the table")
	n.serves("r=good")
	want := "version " + bad + " is not served: this node crashed while loading it: panic: of the table"
	if aside := n.setAside(); aside == nil || aside.Text() != want {
		t.Fatalf("got %+v", aside)
	}
	if report := n.Report(); report.Version != 1 || report.Refused != want {
		t.Errorf("it reports %+v", report)
	}
	doc, of, err := n.Document("", true)
	if err != nil || !strings.Contains(string(doc), "bad") || of.Version != 2 {
		t.Errorf("the edit is lost: %s, version %d, %v", doc, of.Version, err)
	}

	n.apply("t=unrelated")
	n.serves("r=good")
	n.start("") // killed
	n.start("") // and again
	n.serves("r=good")
	n.apply("s=mended")
	n.serves("r=bad s=mended t=unrelated")
	if aside := n.setAside(); aside != nil {
		t.Errorf("still set aside: %+v", aside)
	}
}

func TestATableThatIsSetAsideCanBeTriedAgainOrTakenBack(t *testing.T) {
	t.Parallel()
	n := newMortalNode(t)
	good := n.apply("r=good")
	n.serveFor(provenAfter)
	if p, ok := errors.AsType[*api.Problem](n.Retry()); !ok || p.Status != http.StatusConflict {
		t.Errorf("there is nothing to try again: %v", p)
	}
	n.apply("r=bad")
	n.start("fatal error: stack overflow")
	n.serves("r=good")
	if err := n.Retry(); err != nil {
		t.Fatal(err)
	}
	n.serves("r=bad")
	n.start("fatal error: stack overflow")
	n.serves("r=good")
	if _, err := n.Rollback(t.Context(), good, api.ApplyOptions{}); err != nil {
		t.Fatal(err)
	}
	if aside := n.setAside(); aside != nil || n.Table().Version() != 3 {
		t.Errorf("version %d after the rollback, set aside: %+v", n.Table().Version(), aside)
	}
	n.start("")
	n.serves("r=good")
}

func TestNormalRestartsSetNoTableAside(t *testing.T) {
	t.Parallel()
	for name, end := range map[string]func(*mortalNode){
		"told to stop, as by an upgrade": (*mortalNode).Stop,
		"ended by itself, as for a port in use": func(n *mortalNode) {
			n.end()
		},
		"killed once between proper ends, as by a neighbour that took all memory": func(n *mortalNode) {
			n.Stop()
			n.start("")
		},
		"reboot or power loss": func(n *mortalNode) {
			n.probation.record.Boot = "another"
			n.probation.save()
		},
		"power loss that damaged what was noted": func(n *mortalNode) {
			if err := os.WriteFile(filepath.Join(n.path, runFile), nil, 0o600); err != nil {
				n.t.Fatal(err)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n := newMortalNode(t)
			n.apply("r=good")
			n.serveFor(provenAfter)
			n.apply("r=better")
			for range 4 {
				n.serveFor(provenAfter / 10)
				end(n)
				n.start("")
				n.serves("r=better")
			}
		})
	}
}

func TestATableThatServedForAMinuteIsNotBlamed(t *testing.T) {
	t.Parallel()
	n := newMortalNode(t)
	n.apply("r=good")
	n.serveFor(provenAfter)
	n.apply("r=better")
	n.serveFor(provenAfter / 2)
	n.start("") // one kill proves nothing
	n.serves("r=better")
	n.serveFor(provenAfter)
	for range 3 {
		n.start("panic: of something else")
		n.serves("r=better")
	}
}

// onSecondTry returns a node that was killed twice with "r=new", and has just taken that table up again by itself.
func onSecondTry(t *testing.T) *mortalNode {
	t.Helper()
	n := newMortalNode(t)
	n.apply("r=old")
	n.serveFor(provenAfter)
	n.apply("r=new")
	for range 2 {
		n.serveFor(time.Second)
		n.start("")
	}
	n.serves("r=old")
	n.serveFor(retryAfter)
	n.retryIfDue()
	n.serves("r=new")
	return n
}

func TestOneKillEndsTheSecondTry(t *testing.T) {
	t.Parallel()
	n := onSecondTry(t)
	n.serveFor(provenAfter / 2)
	n.start("")
	n.serveFor(retryAfter)
	n.retryIfDue()
	n.serves("r=old")
}

func TestTheSecondTrySucceedsWhileEditsKeepArriving(t *testing.T) {
	t.Parallel()
	n := onSecondTry(t)
	for i := range 3 * maxReplaced {
		n.apply("s=edit" + strconv.Itoa(i))
		n.serveFor(provenAfter / 4)
	}
	n.apply("s=last")
	n.serveFor(time.Second)
	n.start("") // one kill proves nothing
	n.serves("r=new s=last")
}

// fetch merges what this node lacks of another node's table.
func (n *mortalNode) fetch(from *mortalNode) {
	n.t.Helper()
	delta, err := from.store.Delta(n.store.Digest())
	if err == nil {
		err = n.store.Merge(delta)
	}
	if err = errors.Join(err, n.save()); err != nil {
		n.t.Fatal(err)
	}
	n.serve()
}

func TestATableThatEndedAnotherNodeWaits(t *testing.T) {
	t.Parallel()
	dead, serving, away, second, joining := newMortalNode(t), newMortalNode(t), newMortalNode(t), newMortalNode(t), newMortalNode(t)
	dead.apply("r=good")
	dead.serveFor(provenAfter)
	for _, n := range []*mortalNode{serving, away, second} {
		n.fetch(dead)
		n.serveFor(provenAfter)
	}
	bad := dead.apply("r=bad")
	serving.fetch(dead)
	serving.serves("r=bad") // nobody has died of it yet
	dead.start("panic: of the table")
	reported := dead.Report().SetAside
	serving.probation.isSetAside = func(version string) bool { return version == reported }

	away.fetch(serving)
	away.serves("r=good")
	second.fetch(away)
	second.serves("r=good")
	want := "version " + bad + " is not served: it crashed another node"
	if aside := away.setAside(); aside == nil || aside.Text() != want {
		t.Errorf("got %+v, want %s", aside, want)
	}
	joining.fetch(serving)
	joining.serves("r=bad") // it has no other table

	away.Stop()
	away.start("")
	away.serves("r=good")
	if err := away.Retry(); err != nil {
		t.Fatal(err)
	}
	away.serves("r=bad")

	dead.apply("s=new")
	dead.serves("r=good")
	second.fetch(dead)
	second.serves("r=bad s=new")
	if aside := second.probation.aside(); aside != nil {
		t.Errorf("still set aside: %+v", aside)
	}
}
