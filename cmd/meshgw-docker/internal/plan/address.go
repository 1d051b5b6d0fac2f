package plan

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/meshgw/meshgw/cmd/meshgw-docker/internal/engine"
)

// ParsePort parses the value of a label that names a port.
func ParsePort(text string) (uint16, error) {
	port, err := strconv.ParseUint(strings.TrimSpace(text), 10, 16)
	if err != nil || port == 0 {
		return 0, fmt.Errorf("%q is not a port from 1 to 65535", text)
	}
	return uint16(port), nil
}

// address returns the address at which the node reaches c. If network is empty, any network that the node reaches will do.
func (s *Settings) address(c *engine.Container, network string) (netip.Addr, error) {
	if c.IsOnHost {
		if !s.HostAddress.IsValid() {
			return netip.Addr{}, errors.New(
				"the container uses the host's network, which needs the flag --host-address",
			)
		}
		return s.HostAddress, nil
	}
	names := slices.Sorted(maps.Keys(c.Addresses))
	all := cmp.Or(strings.Join(names, ", "), "none")
	if network != "" {
		names = slices.DeleteFunc(names, func(name string) bool { return !isNetwork(c, name, network) })
		if len(names) == 0 {
			return netip.Addr{}, fmt.Errorf("the container is not on the network %q (its networks: %s)", network, all)
		}
	}
	for _, name := range names {
		if s.reaches(c, name) {
			return c.Addresses[name], nil
		}
	}
	if len(s.Networks) > 0 {
		return netip.Addr{}, fmt.Errorf(
			"--network names none of the container's networks (%s)",
			strings.Join(names, ", "),
		)
	}
	return netip.Addr{}, fmt.Errorf(
		"meshgw-docker is on none of the container's networks (%s): connect both it and the node, or set --network",
		strings.Join(names, ", "),
	)
}

func (s *Settings) reaches(c *engine.Container, network string) bool {
	if len(s.Networks) > 0 {
		return slices.Contains(s.Networks, network)
	}
	return slices.ContainsFunc(s.Subnets, func(subnet netip.Prefix) bool {
		return subnet.Contains(c.Addresses[network])
	})
}

// isNetwork reports whether a label of c means the network name. Compose puts the project before a network's name.
func isNetwork(c *engine.Container, name, label string) bool {
	return name == label || name == c.Labels[ComposeProject]+"_"+label
}
