package plan

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/meshgw/meshgw/cmd/meshgw-docker/internal/engine"
)

// Digest returns a short text that is equal for equal values, on all hosts. The values must be encodable as JSON.
func Digest(values ...any) string {
	text, _ := json.Marshal(values)
	hash := sha256.Sum256(text)
	return fmt.Sprintf("%x", hash[:6])
}

// AddSet adds an endpoint set of s, unless the plan has it, and returns its name. digest covers the routes and guards
// that a container's labels ask for. A route therefore reaches only the containers whose labels produce that route, even
// if the route is outdated or comes from another host.
func (p *Plan) AddSet(s *Service, part, digest string) string {
	name := digest + "." + s.name + "." + s.project + ".docker"
	if part != "" {
		name = component(part) + "." + name
	}
	if _, ok := p.Sets[name]; !ok {
		p.Sets[name] = ""
		p.Origins["endpoint-set/"+name] = Note{Container: s.Newest.Name, Label: labelService}
	}
	return name
}

// Join adds a container to an endpoint set. networkLabel is the label that can name the container's network.
func (p *Plan) Join(set string, c *engine.Container, port uint16, networkLabel string) {
	address, err := p.settings.address(c, c.Labels[networkLabel])
	if err != nil {
		p.Fault(c, networkLabel, "%v; the container gets no requests", err)
		return
	}
	all := append(strings.Fields(p.Sets[set]), netip.AddrPortFrom(address, port).String())
	slices.Sort(all)
	p.Sets[set] = strings.Join(slices.Compact(all), " ")
}

// NoteOutdated records that the labels of c produce other routes than the labels that apply to its service.
func (p *Plan) NoteOutdated(s *Service, c *engine.Container, label string) {
	p.Remark(
		c,
		label,
		"the newer container %s has other labels, so this host's routes no longer lead to this container",
		s.Newest.Name,
	)
}
