//go:build kubernetes

package lab

import (
	"bytes"
	"errors"
	"fmt"
	"net/http"
	"os"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/meshgw/meshgw/test/poll"
)

// recovery is how long after a fault the mesh may differ from what the cluster says.
const recovery = 10 * time.Second

// Requests are served on while something fails, and what was changed meanwhile holds soon after.
func TestNoFaultOfTheClusterReachesRequests(t *testing.T) {
	s := openShop(t, "faults")
	for i, fault := range []struct {
		name   string
		happen func(t *testing.T, change func()) // it makes the change as soon as the API server can take it
	}{
		{"the API server is killed", func(t *testing.T, change func()) {
			t.Helper()
			signal(t, here.apiServer.Process, syscall.SIGKILL)
			time.Sleep(5 * time.Second)
			if err := here.runAPIServer(); err != nil {
				t.Fatal(err)
			}
			change()
		}},
		{"the API server hangs for 30 s", func(t *testing.T, change func()) {
			t.Helper()
			signal(t, here.apiServer.Process, syscall.SIGSTOP)
			time.Sleep(30 * time.Second)
			signal(t, here.apiServer.Process, syscall.SIGCONT)
			change()
		}},
		{"the API server answers 429", answer(http.StatusTooManyRequests)},
		{"the API server answers 410", answer(http.StatusGone)},
		{"the copy that writes is killed", func(t *testing.T, change func()) {
			t.Helper()
			killWriter(t)
			change()
		}},
	} {
		stop, path := s.load(50), fmt.Sprintf("/fault-%d", i)
		fault.happen(t, func() {
			if err := here.awaitAPIServer(t.Context()); err != nil {
				t.Fatal(err)
			}
			poll.Within(t, recovery, "the route is changed", func() error { return s.change(t.Context(), path) })
		})
		took := poll.Within(t, recovery, fault.name+": the change holds", func() error { return s.get(path) })
		sent, errs := stop()
		t.Logf("%s: the change holds after %v; %d of %d requests failed", fault.name, took, len(errs), sent)
		if len(errs) > 0 {
			t.Errorf("%s: requests failed, such as %v", fault.name, errs[0])
		}
	}
}

func signal(tb testing.TB, p *os.Process, s os.Signal) {
	tb.Helper()
	if err := p.Signal(s); err != nil {
		tb.Fatal(err)
	}
}

// answer has the controllers get an error from the API server for longer than a Lease holds.
func answer(status int) func(*testing.T, func()) {
	return func(t *testing.T, change func()) {
		t.Helper()
		if err := here.door.serve(refuse(status)); err != nil {
			t.Fatal(err)
		}
		change()
		time.Sleep(10 * time.Second)
		if err := here.door.serve(here.door.proxy); err != nil {
			t.Fatal(err)
		}
	}
}

// killWriter kills the copy of the controller that holds the Lease, and starts another one.
func killWriter(t *testing.T) {
	t.Helper()
	i := -1
	poll.Within(t, recovery, "a copy writes", func() error {
		i = slices.IndexFunc(here.copies, func(c *process) bool {
			log, err := os.ReadFile(here.path(c.name + ".log"))
			return err == nil && bytes.Count(log, []byte("became the leader")) > bytes.Count(log, []byte("no longer the leader"))
		})
		if i < 0 {
			return errors.New("none does")
		}
		return nil
	})
	signal(t, here.copies[i].Process, syscall.SIGKILL)
	here.copies = slices.Delete(here.copies, i, i+1)
	if err := here.startController(); err != nil {
		t.Fatal(err)
	}
}
