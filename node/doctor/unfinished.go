package doctor

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/text/prose"
)

// Unfinished has operations that were started and never completed, and problems that only
// show in a failure.
type Unfinished struct {
	ManyKeys   time.Time      `json:"many_keys,omitzero"`    // since when the node has had more than one gossip key
	Strangers  []KeyStranger  `json:"strangers,omitempty"`   // processes without a common gossip key
	Unanswered []NoAnswer     `json:"unanswered,omitempty"`  // endpoints that do not respond to requests
	ClosedWays []ClosedRegion `json:"closed_ways,omitempty"` // regions that could not take over
}

// KeyStranger is a process that sends gossip, but has no gossip key of this node.
type KeyStranger struct {
	IP          string    `json:"ip"`
	Since       time.Time `json:"since"`
	Certificate bool      `json:"certificate,omitempty"` // the key is right, but only one of the two has a mesh certificate, or one rejects that of the other
}

// NoAnswer is an endpoint that accepts requests and does not respond.
type NoAnswer struct {
	Upstream string    `json:"upstream"`
	Region   string    `json:"region"`
	URL      string    `json:"url"`
	Clients  int       `json:"clients"` // requests whose clients disconnected
	Since    time.Time `json:"since"`
	InUse    bool      `json:"in_use"` // the endpoint still gets requests
}

// ClosedRegion is another region with endpoints that cannot be reached.
type ClosedRegion struct {
	Region string `json:"region"`
	Host   string `json:"host,omitempty"` // where the mesh link was tried, or empty if the region has none
	Reason string `json:"reason"`
}

const maxRotation = 10 * time.Minute // a rotation takes seconds

// keyMismatches reports nodes that are separated by their gossip keys or certificates, and the members that
// failed only because of that. It cannot know which side has the right one.
func (r Survey) keyMismatches() (all []api.Finding, members map[string]bool) {
	names := map[string]string{} // by IP address; empty if several members have the address
	members = map[string]bool{}
	for _, a := range r.Answers {
		for _, m := range a.Members {
			if name, known := names[m.Host]; known && name != m.Name {
				names[m.Host] = ""
			} else {
				names[m.Host] = m.Name
			}
		}
	}
	var met groups[KeyStranger]
	reported := map[[2]string]bool{} // two members may report each other
	for _, a := range r.Answers {
		for _, s := range a.Unfinished.Strangers {
			name := names[s.IP]
			solved := r.responded(name) && a.reaches(name) // though not long ago
			pair := [2]string{min(a.Node, name), max(a.Node, name)}
			if name != "" && (solved || reported[pair]) {
				continue
			}
			reported[pair] = true
			met.add(KeyStranger{IP: s.IP, Certificate: s.Certificate}, a.Node, s.Since)
		}
	}
	type sides struct {
		by          string // the nodes that report strangers
		certificate bool
	}
	// To a node that missed a rotation, all other nodes are strangers.
	var strangers groups[sides]
	for _, s := range met.keys {
		who := s.IP
		name := names[s.IP]
		if name != "" {
			who = name + " at " + s.IP
			members[name] = true
		}
		strangers.add(sides{strings.Join(met.nodes[s], ","), s.Certificate}, who, met.since[s])
	}
	for _, key := range strangers.keys {
		by := strings.Split(key.by, ",")
		why := "they have no gossip key in common: if the node belongs to another mesh, correct its seeds, and do not give it this mesh's key. " +
			"If it is a member that has missed a key rotation, copy the keyring file of the mesh to it, and run meshgw reload there"
		next := showKeys
		if key.certificate {
			why = "only one side has a mesh certificate, their CAs differ, a certificate has expired, or a clock is wrong: start every node with --mesh-ca, --mesh-cert and --mesh-key, with valid certificates of one CA"
			next = helpMeshCert
		}
		if r.areEnrolled(by) { // copying the keyring would let a revoked node back in
			why = "one side was revoked or has missed a change of the gossip key"
			next = helpJoin
			if key.certificate {
				why = "only one side has a mesh certificate, their CAs differ, or a clock is wrong"
			}
			why += ": stop or block a revoked node, and let any other node join again with a new token"
		}
		const format = "%s and %s reject each other, because %s"
		all = append(all, api.Finding{
			Code:  "nodes_reject_each_other",
			What:  fmt.Sprintf(format, joinSome(strangers.nodes[key]), joinSome(by), why),
			Nodes: by,
			Since: strangers.since[key],
			Next:  next,
		})
	}
	return all, members
}

// unfinishedRotation reports an unfinished rotation of the gossip key. Old keys stay installed
// while a node is away, since it may come back with them.
func (r Survey) unfinishedRotation(lost groups[string]) []api.Finding {
	var holders []string
	since := time.Time{}
	long := false
	for _, a := range r.Answers {
		began := a.Unfinished.ManyKeys
		if began.IsZero() {
			continue
		}
		holders = append(holders, a.Node)
		long = long || a.Clock.Sub(began) >= maxRotation
		if since.IsZero() || began.Before(since) {
			since = began
		}
	}
	what := "the rotation of the gossip key is not finished: old keys are still installed"
	switch {
	case len(holders) == 0, len(lost.keys) == 0 && !long:
		return nil
	case len(lost.keys) > 0:
		what = fmt.Sprintf(
			"the rotation of the gossip key waits for %s: old keys stay installed until it is back or removed",
			joinSome(lost.keys),
		)
	}
	return []api.Finding{{Code: "rotation_unfinished", What: what, Nodes: holders, Since: since, Next: rotateKeys}}
}

// closedRegions reports regions that could not take over requests.
func (r Survey) closedRegions() []api.Finding {
	ways := grouped(r, func(a NodeReport) []ClosedRegion { return a.Unfinished.ClosedWays })
	all := ways.findings("region_closed", func(c ClosedRegion, nodes []string) (what, next string) {
		next = helpMeshCert
		if c.Host != "" {
			next = OnNode(nodes[0], showRoute(c.Host))
		}
		return fmt.Sprintf("region %s cannot take over for %s: %s", c.Region, r.regionsOf(nodes), c.Reason), next
	})
	for i, closed := range ways.keys {
		all[i].Region = closed.Region
	}
	return all
}

func (r Survey) regionsOf(nodes []string) string {
	regions := map[string]bool{}
	for _, a := range r.Answers {
		if slices.Contains(nodes, a.Node) {
			regions[a.Region] = true
		}
	}
	return strings.Join(slices.Sorted(maps.Keys(regions)), ", ")
}

// hangingEndpoints reports endpoints that do not respond to requests, even if their health checks
// succeed.
func (r Survey) hangingEndpoints() []api.Finding {
	type hung struct {
		upstream, region, url string
		inUse                 bool
	}
	var found groups[hung]
	clients := map[hung]int{}
	for _, a := range r.Answers {
		for _, u := range a.Unfinished.Unanswered {
			key := hung{u.Upstream, u.Region, u.URL, u.InUse}
			found.add(key, a.Node, u.Since)
			clients[key] += u.Clients
		}
	}
	all := found.findings("endpoint_hanging", func(key hung, _ []string) (what, next string) {
		what = fmt.Sprintf(
			"%s%s: %s accepts requests, but does not respond: %s disconnected after waiting much longer than usual",
			key.upstream,
			inRegion(key.region),
			key.url,
			prose.Count(clients[key], "client"),
		)
		if key.inUse {
			what += "; it still gets requests, because no health check or timeout has taken it out of service"
		}
		return what, showUpstream(key.upstream)
	})
	for i, key := range found.keys {
		all[i].Amount = float64(clients[key])
		all[i].Upstream = key.upstream
		all[i].Region = key.region
		all[i].Harms = key.inUse
	}
	return all
}
