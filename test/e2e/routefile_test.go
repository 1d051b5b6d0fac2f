package e2e

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"
)

// ready asks a node as a load balancer does, and says why it is not ready.
func (p *process) ready(ctx context.Context, admin string) (ok bool, why string) {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+admin+"/readyz", http.NoBody)
	if err != nil {
		return false, err.Error()
	}
	answer, err := http.DefaultClient.Do(r)
	if err != nil {
		return false, err.Error()
	}
	defer answer.Body.Close()
	text := make([]byte, 1024)
	n, _ := answer.Body.Read(text)
	return answer.StatusCode == http.StatusOK, string(text[:n])
}

// Three nodes start together with empty disks, and one of them has a route file: a
// load balancer that obeys /readyz gets no 404 from any.
//
//test:http2
func TestAMeshThatStartsAtOnceIsReadyOnceItHasRoutes(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	bound := []string{freePort(t), freePort(t), freePort(t)}
	file := w.save("routes.yaml", routeTo("one", "first"))
	var watching sync.WaitGroup
	for i, name := range []string{"a", "b", "c"} {
		web, admin := freePort(t), freePort(t)
		args := []string{"--http", web, "--admin", admin, "--bind", bound[i], "--join", strings.Join(bound, ",")}
		if name == "b" {
			args = append(args, "--routes", file)
		}
		p := w.launch(name, args...)
		p.listen.HTTP = web
		watching.Go(func() {
			eventually(t, name+" is ready", func() error {
				if ok, why := p.ready(t.Context(), admin); !ok {
					return errors.New(why)
				}
				return nil
			})
			if err := p.answers("/one", "first"); err != nil {
				t.Errorf("%s is ready: %v", name, err)
			}
		})
	}
	watching.Wait()
}

func TestANodeThatItsMeshDoesNotKnowIsNotReadyAndSaysWhy(t *testing.T) {
	t.Parallel()
	w, other := newWorld(t), newWorld(t)
	a := w.start("a", "--routes", w.save("routes.yaml", routeTo("one", "first")))
	late := w.start("late", "--keyring", other.keyring, "--join", a.listen.Gossip) // somebody waits for its start
	if ok, why := late.ready(t.Context(), late.listen.Admin); ok || !strings.Contains(why, "does not know our gossip key") {
		t.Errorf("ready: %v, %s", ok, why)
	}
}

// The file of a node that was down is changed after all that others did meanwhile, and
// the node finds nobody when it starts.
func TestAFileThatChangedLastHoldsThoughItsNodeStartsAlone(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	bound := freePort(t)
	a := w.start("a", "--bind", bound)
	file := w.save("b.yaml", routeTo("r", "first"))
	b := w.start("b", "--routes", file, "--join", bound)
	eventually(t, "a serves b's file", func() error { return a.answers("/r", "first") })
	b.kill()
	for i := range 3 {
		w.run("meshgw", "routes", "apply", w.save("edit.yaml", routeTo("r", fmt.Sprint("edit ", i))), "--admin", a.listen.Admin)
	}
	a.kill()
	w.save("b.yaml", routeTo("r", "last"))
	b = w.start("b", "--routes", file, "--join", bound)
	if err := b.answers("/r", "last"); err != nil {
		t.Error(err)
	}
	a = w.start("a", "--bind", bound)
	eventually(t, "both serve the last edit", func() error {
		return errors.Join(a.answers("/r", "last"), b.answers("/r", "last"))
	})
}

func TestANodeThatIsStartedWithAnotherFileDeletesWhatItsLastOneHad(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	a := w.start("a")
	b := w.start("b", "--routes", w.save("old.yaml", routeTo("old", "first")), "--join", a.listen.Gossip)
	eventually(t, "a serves b's file", func() error { return a.answers("/old", "first") })
	b.terminate()
	b.end()
	w.start("b", "--routes", w.save("new.yaml", routeTo("new", "second")), "--join", a.listen.Gossip)
	eventually(t, "a serves only b's new file", func() error {
		table := w.run("meshgw", "routes", "get", "--admin", a.listen.Admin)
		if strings.Contains(table, "old") || !strings.Contains(table, "new") {
			return errors.New(table)
		}
		return nil
	})
}

func TestToWaitForAllIsToWaitForWhoIsOutOfReach(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	a := w.start("a")
	b := w.start("b", "--join", a.listen.Gossip)
	allSee(t, a, b)
	b.kill()
	eventually(t, "b is out of reach", func() error { return a.sees("a") })
	out, err := w.try("meshgw", "routes", "apply", w.save("routes.yaml", routeTo("one", "first")), "--admin", a.listen.Admin, "--wait", "all", "--timeout", "1s")
	if exitCode(err) != 1 || !strings.Contains(out, "1 of 2 nodes serve version 1") || !strings.Contains(out, "late: b ") {
		t.Errorf("%v\n%s", err, out)
	}
}
