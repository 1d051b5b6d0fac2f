package dockertest

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/meshgw/meshgw/test/rig"
)

// Config describes a container.
type Config struct {
	Name        string
	Image       string
	Args, Env   []string
	Mounts      []string // paths inside the container
	Labels      map[string]string
	Ports       []int // it exposes these ports, and listens on them
	HasCheck    bool  // it has a health check, which passes when the test calls SetHealth
	StopSignal  string
	Network     string // the default is "bridge"
	NetworkMode string
	IsDamaged   bool  // it is listed, but its inspections fail
	Created     int64 // a Unix time; by default, each container is a second newer than the engine's previous container
}

// Container responds to each request with its name, and shows the request in the headers X-Port, X-Host, X-Uri and
// X-Got-NAME.
type Container struct {
	Config

	engine        *Engine
	id            string
	state, health string
	address       string // as the API shows it
	started       time.Time
	holdsAddress  bool
	isVanishing   bool
	nextState     string // if set, the container has this state after the next listing
	servers       []*http.Server
	listeners     []net.Listener // a server that has not begun to serve does not close its listener
}

// Run creates and starts a container.
func (e *Engine) Run(cfg Config) *Container {
	c := e.Create(cfg)
	c.Start()
	return c
}

// Create creates a container.
func (e *Engine) Create(cfg Config) *Container {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.created++
	cfg.Network = cmp.Or(cfg.Network, "bridge")
	cfg.Created = cmp.Or(cfg.Created, 1_800_000_000+int64(e.created))
	c := &Container{Config: cfg, engine: e, id: fmt.Sprintf("%064x", e.created), state: "created"}
	e.containers = append(e.containers, c)
	e.tb.Cleanup(c.closePorts)
	c.emit("create")
	return c
}

// Address returns the container's IP address.
func (c *Container) Address() string {
	c.engine.mu.Lock()
	defer c.engine.mu.Unlock()
	return c.address
}

// Start starts the container with the lowest free address.
func (c *Container) Start() {
	c.change(func() {
		taken := map[string]bool{}
		for _, other := range c.engine.containers {
			taken[other.address] = taken[other.address] || other.holdsAddress
		}
		for i := 0; !c.holdsAddress; i++ {
			c.address = fmt.Sprintf("%s.%d.%d", c.engine.subnet, i/250, 2+i%250)
			c.holdsAddress = !taken[c.address]
		}
		for _, port := range c.Ports {
			c.listen(port)
		}
		c.state = "running"
		c.started = time.Now()
		if c.HasCheck {
			c.health = "starting"
		}
		c.emitNetwork("connect")
		c.emit("start")
	})
}

func (c *Container) listen(port int) {
	listener, err := rig.Listen(net.JoinHostPort(c.address, strconv.Itoa(port)))
	if err != nil {
		c.engine.tb.Error(err)
		return
	}
	server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		for name, values := range r.Header {
			w.Header()["X-Got-"+name] = values
		}
		w.Header().Set("X-Port", strconv.Itoa(port))
		w.Header().Set("X-Host", r.Host)
		w.Header().Set("X-Uri", r.RequestURI)
		_, _ = w.Write([]byte(c.Name))
	})}
	c.servers = append(c.servers, server)
	c.listeners = append(c.listeners, listener)
	go func() { _ = server.Serve(listener) }() // closePorts ends it
}

// Check sends the events of one health check whose result is unchanged.
func (c *Container) Check() {
	c.change(func() { c.emit("exec_create: /check", "exec_start: /check", "exec_die") })
}

// SetHealth changes the health to "healthy" or "unhealthy".
func (c *Container) SetHealth(health string) {
	c.change(func() {
		c.health = health
		c.emit("health_status: " + health)
	})
}

// Signal sends a signal, which the container ignores. As in Docker, the API shows no change.
func (c *Container) Signal(number int) {
	c.change(func() { c.engine.emit("container", "kill", c.id, map[string]string{"signal": strconv.Itoa(number)}) })
}

// Stop stops the container, which closes its ports at once but finishes its requests.
func (c *Container) Stop() {
	c.Signal(15)
	for _, server := range c.servers {
		_ = server.Shutdown(context.Background())
	}
	c.Disconnect()
	c.Die()
	c.change(func() { c.emit("stop", "die") })
}

// Crash ends the container without a signal.
func (c *Container) Crash() {
	c.Disconnect()
	c.Die()
}

// Disconnect is the first step of a container's end. The address is free afterwards, but the API still shows it.
func (c *Container) Disconnect() {
	c.closePorts()
	c.change(func() {
		c.holdsAddress = false
		c.emitNetwork("disconnect")
	})
}

// Die is the second step of a container's end.
func (c *Container) Die() {
	c.change(func() {
		c.state = "exited"
		c.address = ""
		c.emit("die")
	})
}

// SetPaused pauses or resumes the container.
func (c *Container) SetPaused(isPaused bool) {
	c.change(func() {
		c.state = map[bool]string{true: "paused", false: "running"}[isPaused]
		c.emit(map[bool]string{true: "pause", false: "unpause"}[isPaused])
	})
}

// Vanish makes inspections fail while the list still has the container, as if it was removed between the two calls.
func (c *Container) Vanish() {
	c.change(func() { c.isVanishing = true })
}

// Remove removes a container that has ended.
func (c *Container) Remove() {
	c.change(func() {
		c.engine.containers = slices.DeleteFunc(c.engine.containers, func(other *Container) bool { return other == c })
		c.emit("destroy")
	})
}

func (c *Container) closePorts() {
	for _, server := range c.servers {
		_ = server.Close()
	}
	for _, listener := range c.listeners {
		_ = listener.Close()
	}
	c.servers = nil
	c.listeners = nil
}

func (c *Container) change(do func()) {
	c.engine.mu.Lock()
	defer c.engine.mu.Unlock()
	do()
}

func (c *Container) emit(actions ...string) {
	for _, action := range actions {
		c.engine.emit("container", action, c.id, map[string]string{"name": c.Name})
	}
}

func (c *Container) emitNetwork(action string) {
	c.engine.emit("network", action, "id-of-"+c.Network, map[string]string{"container": c.id, "name": c.Network})
}

func (c *Container) networks() object {
	if c.NetworkMode != "" {
		return object{}
	}
	return object{c.Network: object{"IPAddress": c.address}}
}

// UnpauseSlowly sends the event at once, but the next listing still shows the container as paused. Docker does that
// while it writes the container to disk.
func (c *Container) UnpauseSlowly() {
	c.change(func() {
		c.nextState = "running"
		c.emit("unpause")
	})
}
