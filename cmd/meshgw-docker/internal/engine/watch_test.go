package engine_test

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/test/dockertest"
	"github.com/meshgw/meshgw/test/poll"
	"github.com/meshgw/meshgw/test/rig"

	"github.com/meshgw/meshgw/cmd/meshgw-docker/internal/engine"
)

type watched struct {
	*dockertest.Engine
	t       *testing.T
	watcher *engine.Watcher
	markers int
}

// watch starts a watcher for an engine that already runs the given containers.
func watch(t *testing.T, existing ...dockertest.Config) *watched {
	t.Helper()
	t.Parallel()
	fake := dockertest.Start(t)
	for _, cfg := range existing {
		fake.Run(cfg)
	}
	client, err := engine.NewClient(fake.Host)
	if err != nil {
		t.Fatal(err)
	}
	w := &watched{Engine: fake, t: t, watcher: engine.NewWatcher(client, func(map[string]string) bool { return true }, zerolog.Nop())}
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() {
		if err := w.watcher.Run(ctx); err != nil {
			t.Error(err)
		}
	})
	t.Cleanup(running.Wait)
	t.Cleanup(cancel)
	poll.Until(t, "the first listing has arrived", func() bool { return len(w.watcher.Changed) > 0 })
	return w
}

func (w *watched) ready() (names []string) {
	for _, c := range w.watcher.Containers() {
		if c.IsReady {
			names = append(names, c.Name)
		}
	}
	return names
}

// want waits until the watcher has seen all earlier events and a later listing, and then compares the ready containers.
func (w *watched) want(after string, names ...string) {
	w.t.Helper()
	w.markers++
	marker := fmt.Sprint("marker", w.markers)
	w.Run(dockertest.Config{Name: marker}).Signal(9)
	poll.Until(w.t, "the watcher has caught up", func() bool {
		return slices.ContainsFunc(w.watcher.Containers(), func(c engine.Container) bool { return c.Name == marker && c.IsRunning && !c.IsReady })
	})
	poll.NoError(w.t, after, func() error {
		got := slices.DeleteFunc(w.ready(), func(name string) bool { return strings.HasPrefix(name, "marker") })
		if !slices.Equal(got, names) {
			return fmt.Errorf("got the ready containers %v, want %v", got, names)
		}
		return nil
	})
}

func TestAContainerIsReadyFromHealthyUntilItsStopSignal(t *testing.T) {
	w := watch(t)
	c := w.Run(dockertest.Config{Name: "web", HasCheck: true, StopSignal: "SIGQUIT"})
	w.want("the start")
	c.SetHealth("healthy")
	w.want("the first check", "web")
	c.Signal(1)
	w.want("a reload", "web")
	c.SetHealth("unhealthy")
	w.want("a failed check")
	c.Signal(3)
	c.SetHealth("healthy")
	w.want("a check that passes after the stop signal")
	c.Crash()
	c.Start()
	c.SetHealth("healthy")
	w.want("a restart", "web")
	c.SetPaused(true)
	w.want("a pause")
	c.SetPaused(false)
	w.want("the end of the pause", "web")
}

func TestADisconnectedAddressIsDroppedWhileTheListStillShowsIt(t *testing.T) {
	w := watch(t)
	c := w.Run(dockertest.Config{Name: "web"})
	w.Run(dockertest.Config{Name: "sidecar", NetworkMode: "container:web"})
	w.want("the start", "web", "sidecar")
	c.Disconnect()
	w.want("the disconnect")
	c.Die()
	c.Start()
	w.want("the restart", "web", "sidecar")
}

func TestNothingChangesWhileTheEngineFails(t *testing.T) {
	w := watch(t)
	c := w.Run(dockertest.Config{Name: "old"})
	w.want("the start", "old")
	before := w.Listings.Load()
	w.Create(dockertest.Config{Name: "cause-of-a-listing"})
	w.SetBroken(true)
	c.Stop()
	w.Run(dockertest.Config{Name: "new"})
	poll.Until(t, "a listing has failed", func() bool { return w.Listings.Load() > before })
	if got := w.ready(); !slices.Equal(got, []string{"old"}) {
		t.Errorf("got the ready containers %v, want only old", got)
	}
	w.SetBroken(false)
	poll.Until(t, "the missed changes are known", func() bool { return slices.Equal(w.ready(), []string{"new"}) })
}

func TestHealthChecksCauseNoListingAndAChangeOneInspection(t *testing.T) {
	w := watch(t)
	var all []*dockertest.Container
	for i := range 500 {
		all = append(all, w.Run(dockertest.Config{Name: fmt.Sprint("c", i), HasCheck: true}))
		all[i].SetHealth("healthy")
	}
	poll.Until(t, "all are ready", func() bool { return len(w.ready()) == 500 })
	inspections := w.Inspections.Load()
	for _, c := range all {
		c.Check()
	}
	all[0].SetHealth("unhealthy")
	poll.Until(t, "one is unhealthy", func() bool { return len(w.ready()) == 499 })
	if got := w.Inspections.Load() - inspections; got != 1 {
		t.Errorf("got %d inspections, want 1", got)
	}
	for _, action := range []string{"exec_create: /check", "exec_start: /check", "exec_die"} {
		if event := (engine.Event{Type: "container", Action: action}); event.Matters() {
			t.Errorf("%s causes a listing", action)
		}
	}
}

func TestAContainerThatVanishesDuringAListingKeepsItsPorts(t *testing.T) {
	w := watch(t)
	c := w.Run(dockertest.Config{Name: "web", Ports: []int{rig.FreePort(t)}})
	w.want("the start", "web")
	c.Vanish()
	c.Stop()
	w.want("the stop")
	if got := w.watcher.Containers()[0].Ports; !slices.Equal(got, c.Ports) {
		t.Errorf("got the ports %v, want %v", got, c.Ports)
	}
}

func TestAStoppingContainerIsReadyAfterARestartWhoseEventsWereLost(t *testing.T) {
	w := watch(t)
	c := w.Run(dockertest.Config{Name: "web"})
	c.Signal(15)
	w.want("the stop signal")
	w.SetBroken(true)
	c.Crash()
	c.Start()
	w.SetBroken(false)
	poll.Until(t, "the container is ready again", func() bool { return slices.Equal(w.ready(), []string{"web"}) })
}

func TestAContainerThatCannotBeInspectedDoesNotHideTheOthersAtTheStart(t *testing.T) {
	w := watch(t, dockertest.Config{Name: "damaged", IsDamaged: true}, dockertest.Config{Name: "web"})
	w.want("the start", "web")
}

func TestAChangeThatTheListShowsAfterItsEventDoesNotWaitForThePeriodicListing(t *testing.T) {
	w := watch(t)
	c := w.Run(dockertest.Config{Name: "web"})
	c.SetPaused(true)
	w.want("the pause")
	began := time.Now()
	c.UnpauseSlowly()
	poll.Until(t, "the container is ready again", func() bool { return slices.Equal(w.ready(), []string{"web"}) })
	if took := time.Since(began); took >= 10*time.Second {
		t.Errorf("the change took %v, so only the periodic listing has found it", took)
	}
}

func TestAProxyMayAllowOnlyOneMethodForThePing(t *testing.T) {
	for _, method := range []string{http.MethodHead, http.MethodGet} {
		proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/_ping" && r.Method != method {
				w.WriteHeader(http.StatusForbidden)
			}
			_, _ = w.Write([]byte("[]"))
		}))
		t.Cleanup(proxy.Close)
		client, err := engine.NewClient("tcp://" + proxy.Listener.Addr().String())
		if err == nil {
			_, err = client.List(t.Context(), func(map[string]string) bool { return true })
		}
		if err != nil {
			t.Errorf("with only %s: %v", method, err)
		}
	}
}
