package engine

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"
)

// DefaultHost is where Docker listens unless DOCKER_HOST says otherwise.
const DefaultHost = "unix:///var/run/docker.sock"

const (
	callTimeout       = 10 * time.Second // a hung engine must not stop the next attempt
	inspectionsAtOnce = 8                // enough to hide the latency of a call

	// A container can be stuck, so that its inspections never end. After a failed inspection, listings wait only briefly
	// for that container, except for one full attempt in each stuckPause.
	stuckTimeout = 500 * time.Millisecond
	stuckPause   = time.Minute
)

var errNotFound = errors.New("not found")

// Client calls the API of an engine. List must not be called concurrently with itself.
type Client struct {
	host    string
	socket  string // the path of a unix socket, if host names one
	base    string
	http    *http.Client
	version atomic.Pointer[string] // the path prefix, such as /v1.45; nil until the engine has named it

	inspected map[string]*inspection // by container ID
	failedAt  map[string]time.Time   // when a full attempt to inspect a container last failed
}

// NewClient returns a client for host, which has the form of DOCKER_HOST.
func NewClient(host string) (*Client, error) {
	transport := &http.Transport{MaxIdleConnsPerHost: inspectionsAtOnce, ResponseHeaderTimeout: callTimeout}
	c := &Client{host: host, http: &http.Client{Transport: transport}}
	switch scheme, address, _ := strings.Cut(host, "://"); {
	case scheme == "unix" && address != "":
		c.base = "http://docker"
		c.socket = address
		transport.DialContext = func(ctx context.Context, _, _ string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, "unix", address)
		}
	case scheme == "tcp" && address != "":
		c.base = "http://" + strings.TrimSuffix(address, "/")
	default:
		return nil, fmt.Errorf("%q is neither unix:///PATH nor tcp://HOST:PORT", host)
	}
	return c, nil
}

// summary is an element of the engine's list of containers.
type summary struct {
	ID              string `json:"Id"`
	Names           []string
	Labels          map[string]string
	Created         int64
	State, Status   string
	HostConfig      struct{ NetworkMode string }
	NetworkSettings struct {
		Networks map[string]struct{ IPAddress, GlobalIPv6Address string }
	}
}

// inspection has the facts that the list lacks.
type inspection struct {
	State struct {
		Status    string
		StartedAt time.Time
		Health    struct{ Status string }
	}
	Config struct {
		ExposedPorts map[string]struct{}
		StopSignal   string
	}

	isCurrent bool // the inspection was made or confirmed in this listing
}

// agreesWith reports whether the health is still that of the summary, whose Status is a text such as
// "Up 2 seconds (health: starting)". The configuration never changes.
func (i *inspection) agreesWith(s *summary) bool {
	health := i.State.Health.Status
	if s.State != "running" || health == "" || health == "none" {
		return true
	}
	return strings.HasSuffix(s.Status, "("+health+")") || strings.HasSuffix(s.Status, " "+health+")")
}

// List returns the containers. It inspects the containers whose labels wanted accepts, if they are new or their state
// or health has changed, or if their ID is in again. The other containers are never ready.
//
// If only inspections fail, List returns both an error and the containers, so that one stuck container does not hide
// the others. Such a container is not ready, and is left out if it has never been inspected.
func (c *Client) List(
	ctx context.Context,
	wanted func(labels map[string]string) bool,
	again ...string,
) ([]Listed, error) {
	var summaries []summary
	if err := c.get(ctx, "/containers/json?all=1", &summaries); err != nil {
		return nil, err
	}
	inspections := make([]*inspection, len(summaries))
	failures := make([]time.Time, len(summaries))
	var calls errgroup.Group
	calls.SetLimit(inspectionsAtOnce)
	for i, s := range summaries {
		known := c.inspected[s.ID]
		inspections[i] = known
		if known != nil {
			known.isCurrent = known.agreesWith(&s) && known.State.Status == s.State && !slices.Contains(again, s.ID)
		}
		if wanted(s.Labels) && (known == nil || !known.isCurrent) {
			calls.Go(func() (err error) {
				failures[i], err = c.inspect(ctx, s.ID, &inspections[i])
				return err
			})
		}
	}
	err := calls.Wait()
	c.inspected = map[string]*inspection{}
	c.failedAt = map[string]time.Time{}
	all := make([]Listed, 0, len(summaries))
	for i, s := range summaries {
		if !failures[i].IsZero() {
			c.failedAt[s.ID] = failures[i]
		}
		if inspections[i] != nil {
			c.inspected[s.ID] = inspections[i]
			all = append(all, combine(&s, inspections[i]))
		} else if !wanted(s.Labels) {
			all = append(all, combine(&s, new(inspection)))
		}
	}
	return all, err
}

// inspect replaces *into, unless the call fails. It then returns the container's new entry in failedAt.
func (c *Client) inspect(ctx context.Context, id string, into **inspection) (time.Time, error) {
	failedAt := c.failedAt[id]
	timeout := stuckTimeout
	if time.Since(failedAt) >= stuckPause {
		failedAt = time.Now()
		timeout = callTimeout
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	result := &inspection{isCurrent: true}
	switch err := c.get(ctx, "/containers/"+url.PathEscape(id)+"/json", result); {
	case err == nil:
		*into = result
	case !errors.Is(err, errNotFound): // errNotFound means that the container was removed after the listing
		return failedAt, fmt.Errorf("inspect the container %.12s: %w", id, err)
	}
	return time.Time{}, nil
}

func combine(s *summary, details *inspection) Listed {
	l := Listed{
		Container: Container{
			ID:        s.ID,
			Name:      s.ID,
			Labels:    s.Labels,
			Created:   time.Unix(s.Created, 0),
			Addresses: map[string]netip.Addr{},
		},
		StopSignal: signalNumber(details.Config.StopSignal),
		Started:    details.State.StartedAt,
	}
	for _, name := range s.Names {
		if strings.LastIndexByte(name, '/') == 0 { // the other names are links
			l.Name = name[1:]
		}
	}
	l.IsRunning = s.State == "running"
	isHealthy := slices.Contains([]string{"", "none", "healthy"}, details.State.Health.Status)
	isConfirmed := details.isCurrent && details.State.Status == s.State
	l.IsReady = l.IsRunning && isConfirmed && isHealthy
	l.IsOnHost = s.HostConfig.NetworkMode == "host"
	if other, ok := strings.CutPrefix(s.HostConfig.NetworkMode, "container:"); ok {
		l.NetworkOf = other
	}
	for name, network := range s.NetworkSettings.Networks {
		if address, err := netip.ParseAddr(cmp.Or(network.IPAddress, network.GlobalIPv6Address)); err == nil {
			l.Addresses[name] = address
		}
	}
	for exposed := range details.Config.ExposedPorts {
		if port, err := strconv.Atoi(strings.TrimSuffix(exposed, "/tcp")); err == nil {
			l.Ports = append(l.Ports, port)
		}
	}
	slices.Sort(l.Ports)
	return l
}

// Event is a message of the engine about a container or a network.
type Event struct {
	Type, Action string
	TimeNano     int64
	Actor        struct {
		ID         string
		Attributes map[string]string
	}
}

// Follow calls subscribed once the engine has accepted the subscription, and then handle for each event. It returns when
// the connection or ctx ends.
func (c *Client) Follow(ctx context.Context, subscribed func(), handle func(Event)) error {
	c.version.Store(nil) // the engine may have been upgraded
	body, err := c.open(ctx, "/events?filters="+url.QueryEscape(`{"type":["container","network"]}`))
	if err != nil {
		return err
	}
	defer body.Close() //nolint:errcheck // it is only read
	subscribed()
	for stream := json.NewDecoder(body); ; {
		var event Event
		if err := stream.Decode(&event); err != nil {
			return fmt.Errorf("read the events of %s: %w", c.host, err)
		}
		handle(event)
	}
}

func (c *Client) get(ctx context.Context, path string, into any) error {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	body, err := c.open(ctx, path)
	if err != nil {
		return err
	}
	defer body.Close() //nolint:errcheck // it is only read
	if err := json.NewDecoder(body).Decode(into); err != nil {
		return fmt.Errorf("read %s of %s: %w", path, c.host, err)
	}
	return nil
}

// open requests a path in the engine's own API version, because engines reject versions that are too old or too new.
func (c *Client) open(ctx context.Context, path string) (io.ReadCloser, error) {
	prefix := c.version.Load()
	if prefix == nil {
		// A proxy for the socket may allow only one of the methods.
		response, err := c.send(ctx, http.MethodHead, "/_ping")
		if err != nil {
			response, err = c.send(ctx, http.MethodGet, "/_ping")
		}
		if err != nil {
			return nil, err
		}
		_ = response.Body.Close()
		prefix = new(string)
		if version := response.Header.Get("Api-Version"); version != "" {
			*prefix = "/v" + version
		}
		c.version.Store(prefix)
	}
	response, err := c.send(ctx, http.MethodGet, *prefix+path)
	if err != nil {
		return nil, err
	}
	return response.Body, nil
}

func (c *Client) send(ctx context.Context, method, path string) (*http.Response, error) {
	request, err := http.NewRequestWithContext(ctx, method, c.base+path, nil)
	if err != nil {
		return nil, err
	}
	response, err := c.http.Do(request)
	if err != nil {
		return nil, fmt.Errorf("reach Docker at %s: %w", c.host, cmp.Or(errors.Unwrap(err), err))
	}
	if response.StatusCode == http.StatusOK {
		return response, nil
	}
	text, _ := io.ReadAll(io.LimitReader(response.Body, 512))
	_ = response.Body.Close()
	if response.StatusCode == http.StatusNotFound {
		return nil, fmt.Errorf("ask Docker at %s for %s: %w", c.host, request.URL.Path, errNotFound)
	}
	return nil, fmt.Errorf(
		"ask Docker at %s for %s: %s: %s",
		c.host,
		request.URL.Path,
		response.Status,
		strings.TrimSpace(string(text)),
	)
}
