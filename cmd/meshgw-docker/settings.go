package main

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/text/textfile"
	"github.com/meshgw/meshgw/routetable"

	"github.com/meshgw/meshgw/cmd/meshgw-docker/internal/engine"
	"github.com/meshgw/meshgw/cmd/meshgw-docker/internal/plan"
	"github.com/meshgw/meshgw/cmd/meshgw-docker/internal/traefik"
)

// settings are the options of the program.
type settings struct {
	nodeURL      string
	lifetime     time.Duration
	hostAddress  string
	plan         plan.Settings
	readsTraefik bool
	traefik      traefik.Settings
	traefikFile  string

	entryPointMiddlewares []string // each is ENTRYPOINT=MIDDLEWARE
	traefikStaticFile     string   // only for check

	// These fields are set by complete.
	node   *api.Client
	engine *engine.Client

	cache plan.Cache
}

func (s *settings) addFlags(root *cobra.Command) {
	root.Flags().StringVar(&s.nodeURL, "node", api.DefaultURL, "admin `URL` of this host's node")
	const usage = "how long the node keeps using the containers' addresses while this program is down, as a `DURATION`"
	root.Flags().DurationVar(&s.lifetime, "lifetime", 10*time.Second, usage)

	flags := root.PersistentFlags()
	flags.StringSliceVar(
		&s.plan.Hosts,
		"hosts",
		nil,
		"host `NAMES` or wildcards that labels may claim, separated by commas (default: any)",
	)
	flags.StringSliceVar(
		&s.plan.Networks,
		"network",
		nil,
		"`NAMES` of the Docker networks that the node is on, separated by commas (default: the networks that this program is on)",
	)
	flags.StringVar(
		&s.hostAddress,
		"host-address",
		"",
		"`IP` address at which the node reaches containers that use the host's network",
	)
	flags.BoolVar(&s.readsTraefik, "traefik", false, "also read Traefik's labels")
	flags.BoolVar(
		&s.traefik.ExposedByDefault,
		"traefik-exposed-by-default",
		false,
		"serve containers that have Traefik's labels, even without traefik.enable=true",
	)
	flags.StringSliceVar(
		&s.traefik.DefaultEntryPoints,
		"traefik-default-entrypoints",
		nil,
		"`NAMES` of the entry points for routers that name none (default: https for routers with tls, and otherwise http)",
	)
	flags.StringToStringVar(
		&s.traefik.EntryPoints,
		"traefik-entrypoints",
		nil,
		"the listener for each of Traefik's entry points, as `NAME=LISTENER,...`; web and http mean http, and websecure, web-secure and https mean https",
	)
	flags.StringSliceVar(
		&s.entryPointMiddlewares,
		"traefik-entrypoint-middlewares",
		nil,
		"the middlewares that precede those of each router on an entry point, as `ENTRYPOINT=MIDDLEWARE,...`",
	)
	flags.StringVar(
		&s.traefikFile,
		"traefik-file",
		"",
		"`PATH` of Traefik's dynamic configuration file or directory, which defines the middlewares that end in @file",
	)
	flags.StringVar(
		&s.traefik.TLS.CA,
		"traefik-root-ca",
		"",
		"`FILE` on the nodes, or secret:NAME, with the CAs that verify containers with server.scheme=https",
	)
	flags.StringVar(
		&s.traefik.TLS.ServerName,
		"traefik-server-name",
		"",
		"`NAME` for which the certificates of these containers are valid (default: the container's address)",
	)
	flags.BoolVar(
		&s.traefik.TLS.InsecureSkipVerify,
		"traefik-insecure-skip-verify",
		false,
		"accept any certificate from containers with server.scheme=https",
	)
}

// complete checks the flags and the environment, and derives the other fields from them.
func (s *settings) complete() (err error) {
	if s.node, err = api.New(s.nodeURL, textfile.Trim(os.Getenv("MESHGW_TOKEN")), nil); err != nil {
		return fmt.Errorf("--node: %w", err)
	}
	host := cmp.Or(os.Getenv("DOCKER_HOST"), engine.DefaultHost)
	if s.engine, err = engine.NewClient(host); err != nil {
		return fmt.Errorf("DOCKER_HOST: %w", err)
	}
	if strings.HasPrefix(host, "tcp:") && os.Getenv("DOCKER_TLS_VERIFY") != "" {
		return errors.New("DOCKER_TLS_VERIFY: TLS to the engine is not supported: use its unix socket")
	}
	if s.hostAddress != "" {
		if s.plan.HostAddress, err = netip.ParseAddr(s.hostAddress); err != nil {
			return fmt.Errorf("--host-address: %q is not an IP address", s.hostAddress)
		}
	}
	for i, host := range s.plan.Hosts {
		s.plan.Hosts[i] = strings.ToLower(strings.TrimSpace(host))
		if s.plan.Hosts[i] != "*" && !routetable.IsHostPattern(s.plan.Hosts[i]) {
			return fmt.Errorf("--hosts: %q is not a host name such as shop.example.com or *.example.com", host)
		}
	}
	for name, listener := range s.traefik.EntryPoints {
		if !routetable.IsName(listener) {
			return fmt.Errorf("--traefik-entrypoints: %s: %q is not the name of a listener", name, listener)
		}
	}
	if s.lifetime < 2*time.Second || s.lifetime > 24*time.Hour {
		return fmt.Errorf("--lifetime: %v is not between 2s and 24h", s.lifetime)
	}
	return s.completeTraefik()
}

func (s *settings) completeTraefik() (err error) {
	hasEntryPoints := len(s.traefik.EntryPoints)+len(s.traefik.DefaultEntryPoints)+len(s.entryPointMiddlewares) > 0
	hasTLS := s.traefik.TLS != routetable.UpstreamTLS{}
	hasFile := s.traefikFile != "" || s.traefikStaticFile != ""
	hasTraefikFlag := s.traefik.ExposedByDefault || hasEntryPoints || hasTLS || hasFile
	if !s.readsTraefik && hasTraefikFlag {
		return errors.New("the flags that begin with --traefik- need --traefik")
	}
	if s.traefik.TLS.InsecureSkipVerify && s.traefik.TLS.CA != "" {
		return errors.New("--traefik-root-ca cannot be combined with --traefik-insecure-skip-verify")
	}
	s.traefik.Middlewares = map[string][]string{}
	for _, pair := range s.entryPointMiddlewares {
		name, middleware, _ := strings.Cut(strings.ToLower(strings.TrimSpace(pair)), "=")
		if name == "" || middleware == "" {
			return fmt.Errorf("--traefik-entrypoint-middlewares: %q is not ENTRYPOINT=MIDDLEWARE", pair)
		}
		s.traefik.Middlewares[name] = append(s.traefik.Middlewares[name], middleware)
	}
	if s.traefik.File, err = readTraefikFile(s.traefikFile); err != nil {
		return fmt.Errorf("--traefik-file: %w", err)
	}
	return nil
}

// wants reports whether a container has labels that the program reads.
func (s *settings) wants(labels map[string]string) bool {
	for name := range labels {
		name = strings.ToLower(name)
		if strings.HasPrefix(name, plan.Prefix) || (s.readsTraefik && strings.HasPrefix(name, traefik.Prefix)) {
			return true
		}
	}
	return false
}

// translate returns the plan for the containers of the named host.
func (s *settings) translate(host string, containers []engine.Container) (*plan.Plan, error) {
	here := s.plan
	here.Host = host
	addresses, err := net.InterfaceAddrs() // each time, because Docker adds an interface for each new network
	if err != nil {
		return nil, fmt.Errorf("list the network interfaces: %w", err)
	}
	for _, address := range addresses {
		if subnet, err := netip.ParsePrefix(address.String()); err == nil {
			here.Subnets = append(here.Subnets, subnet)
		}
	}
	p := plan.New(containers, s.wants, here, &s.cache)
	if s.readsTraefik {
		traefik.Add(p, s.traefik)
	}
	p.PreferReady()
	return p, nil
}
