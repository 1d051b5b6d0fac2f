// Package dockertest is a fake Docker engine. Its containers are HTTP servers on loopback addresses, and its events follow
// the sequences of Docker 26.1 and Compose 2.26.
//
// engine.go serves the API, and container.go has the actions of containers.
package dockertest

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// version is the only API version that the engine accepts.
const version = "1.45"

// Engine is a fake engine. It is safe for concurrent use.
type Engine struct {
	Host string // the value for DOCKER_HOST

	Listings, Inspections atomic.Int64 // the number of calls so far

	tb     testing.TB
	subnet string // the first two bytes of the containers' addresses

	mu          sync.Mutex
	containers  []*Container
	created     int
	subscribers map[chan any]bool
	isBroken    bool
}

// Start starts an engine on a unix socket. It ends with the test.
func Start(tb testing.TB) *Engine {
	tb.Helper()
	dir, err := os.MkdirTemp("", "docker") //nolint:usetesting // the path of a socket must be short
	if err != nil {
		tb.Fatal(err)
	}
	socket := filepath.Join(dir, "socket")
	listener, err := net.Listen("unix", socket)
	if err != nil {
		tb.Fatal(err)
	}
	e := &Engine{Host: "unix://" + socket, tb: tb, subnet: fmt.Sprintf("127.%d", 1+rand.IntN(250)), subscribers: map[chan any]bool{}}
	mux := http.NewServeMux()
	mux.HandleFunc("/_ping", func(w http.ResponseWriter, _ *http.Request) { w.Header().Set("Api-Version", version) })
	mux.HandleFunc("GET /v"+version+"/version", e.serve(func(*http.Request) any { return object{"ApiVersion": version, "Version": "26.1.5"} }))
	mux.HandleFunc("GET /v"+version+"/containers/json", e.serve(e.list))
	mux.HandleFunc("GET /v"+version+"/containers/{id}/json", e.serve(e.inspect))
	mux.HandleFunc("GET /v"+version+"/events", e.stream)
	server := &http.Server{Handler: mux}
	var running sync.WaitGroup
	running.Go(func() { _ = server.Serve(listener) })
	tb.Cleanup(func() {
		_ = server.Close()
		running.Wait()
		_ = os.RemoveAll(dir)
	})
	return e
}

// SetBroken makes all calls fail, and ends the streams of events. The containers keep running.
func (e *Engine) SetBroken(isBroken bool) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.isBroken = isBroken
	for subscriber := range e.subscribers {
		close(subscriber)
	}
	clear(e.subscribers)
}

type object = map[string]any

func (e *Engine) serve(answer func(*http.Request) any) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		e.mu.Lock()
		isBroken := e.isBroken
		result := answer(r)
		e.mu.Unlock()
		_, hasFailed := result.(error)
		switch {
		case isBroken || hasFailed:
			http.Error(w, `{"message":"broken"}`, http.StatusInternalServerError)
		case result == nil:
			http.Error(w, `{"message":"No such container"}`, http.StatusNotFound)
		default:
			w.Header().Set("Content-Type", "application/json")
			_ = json.NewEncoder(w).Encode(result)
		}
	}
}

func (e *Engine) list(r *http.Request) any {
	e.Listings.Add(1)
	all := []object{}
	for _, c := range e.containers {
		status := "Up 2 seconds" + map[string]string{"starting": " (health: starting)", "healthy": " (healthy)", "unhealthy": " (unhealthy)"}[c.health]
		if c.state == "running" || r.FormValue("all") == "1" {
			all = append(all, object{
				"Id": c.id, "Names": []string{"/" + c.Name}, "Image": c.Image, "Labels": c.Labels, "Created": c.Created, "State": c.state, "Status": status,
				"HostConfig": object{"NetworkMode": c.NetworkMode}, "NetworkSettings": object{"Networks": c.networks()},
			})
		}
		if c.nextState != "" {
			c.state = c.nextState
			c.nextState = ""
		}
	}
	return all
}

func (e *Engine) inspect(r *http.Request) any {
	e.Inspections.Add(1)
	i := slices.IndexFunc(e.containers, func(c *Container) bool { return c.id == r.PathValue("id") })
	if i < 0 || e.containers[i].isVanishing {
		return nil
	}
	c := e.containers[i]
	if c.IsDamaged {
		return os.ErrNotExist
	}
	state := object{"Status": c.state, "Running": c.state == "running", "StartedAt": c.started}
	if c.health != "" {
		state["Health"] = object{"Status": c.health}
	}
	ports := object{}
	for _, port := range c.Ports {
		ports[fmt.Sprintf("%d/tcp", port)] = nil
	}
	var mounts []object
	for _, path := range c.Mounts {
		mounts = append(mounts, object{"Destination": path})
	}
	return object{
		"Args": c.Args, "Mounts": mounts,
		"Id": c.id, "Name": "/" + c.Name, "State": state, "HostConfig": object{"NetworkMode": c.NetworkMode},
		"Config":          object{"Labels": c.Labels, "ExposedPorts": ports, "StopSignal": c.StopSignal, "Env": c.Env},
		"NetworkSettings": object{"Networks": c.networks(), "Ports": ports},
	}
}

func (e *Engine) stream(w http.ResponseWriter, r *http.Request) {
	events := make(chan any, 10_000) // more than any test sends
	e.mu.Lock()
	isBroken := e.isBroken
	e.subscribers[events] = true
	e.mu.Unlock()
	defer func() {
		e.mu.Lock()
		defer e.mu.Unlock()
		delete(e.subscribers, events)
	}()
	if isBroken {
		http.Error(w, `{"message":"broken"}`, http.StatusInternalServerError)
		return
	}
	for http.NewResponseController(w).Flush() == nil {
		select {
		case event, ok := <-events:
			if !ok {
				return
			}
			_ = json.NewEncoder(w).Encode(event)
		case <-r.Context().Done():
			return
		}
	}
}

// emit sends an event. The caller holds e.mu.
func (e *Engine) emit(kind, action, id string, attributes map[string]string) {
	for subscriber := range e.subscribers {
		subscriber <- object{"Type": kind, "Action": action, "timeNano": time.Now().UnixNano(), "Actor": object{"ID": id, "Attributes": attributes}}
	}
}
