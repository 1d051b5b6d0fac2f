package e2e

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/meshgw/meshgw/api"
)

func TestANodeThatDiesOfATableServesTheLastOneAndSaysSo(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	a := w.start("a")
	b := w.start("b", "--join", a.listen.Gossip, "--allow-chaos")
	away := w.start("c", "--join", a.listen.Gossip)
	allSee(t, a, b, away)
	if _, err := a.client().Apply(t.Context(), routeTo("r", "one"), api.ApplyOptions{Wait: "all"}); err != nil {
		t.Fatal(err)
	}
	away.terminate()
	away.end()
	ahead := time.Duration(0)
	eventually(t, "the table has served for a minute", func() error {
		ahead += time.Minute
		if err := b.client().SetClock(t.Context(), ahead); err != nil {
			return err
		}
		_, err := os.Stat(filepath.Join(w.dir, "b", "routes.snapshot.served"))
		return err
	})

	if _, err := a.client().Apply(t.Context(), routeTo("r", "two"), api.ApplyOptions{Wait: "all"}); err != nil {
		t.Fatal(err)
	}
	b.kill()
	b = w.start("b", "--join", a.listen.Gossip)
	eventually(t, "one kill proves nothing", func() error { return b.answers("/r", "two") })
	b.kill()
	b = w.start("b", "--join", a.listen.Gossip)
	allSee(t, a, b)
	if err := errors.Join(a.answers("/r", "two"), b.answers("/r", "one")); err != nil {
		t.Error(err)
	}
	eventually(t, "everybody says so", func() error {
		status := w.run("meshgw", "status", "--admin", b.listen.Admin)
		doctor, _ := w.try("meshgw", "doctor", "--admin", a.listen.Admin)
		for what, said := range map[string]bool{
			"status":  strings.Contains(status, "version 2@a is not served: this node died 2 times"),
			"doctor":  strings.Contains(doctor, "version 2@a is not served: this node died 2 times"),
			"metrics": strings.Contains(b.metrics(t), "meshgw_routes_pending 1"),
			"log":     strings.Contains(b.log.String(), "table set aside"),
		} {
			if !said {
				return fmt.Errorf("not in %s:\n%s\n%s", what, status, doctor)
			}
		}
		return nil
	})

	away = w.start("c", "--join", a.listen.Gossip)
	eventually(t, "a node that was away waits with the table", func() error {
		if status := w.run("meshgw", "status", "--admin", away.listen.Admin); !strings.Contains(status, "version 2@a is not served: it crashed another node") {
			return errors.New(status)
		}
		return away.answers("/r", "one")
	})

	wantIn(t, "retry", w.run("meshgw", "routes", "retry", "--admin", b.listen.Admin), "b serves version 2")
	if err := b.answers("/r", "two"); err != nil {
		t.Error(err)
	}
	if _, err := a.client().Apply(t.Context(), routeTo("s", "three"), api.ApplyOptions{Wait: "all"}); err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(away.answers("/r", "two"), away.answers("/s", "three")); err != nil {
		t.Errorf("another change was applied: %v", err)
	}
}
