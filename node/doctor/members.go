package doctor

import (
	"cmp"
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/text/prose"
)

const (
	maxSkew           = time.Second
	maxSilence        = 3 * time.Second // without a packet from a peer, in a small mesh; in a large one two nodes exchange packets less often
	maxSilencePerNode = time.Second     // added for each node
)

// members reports unreachable nodes, broken connections, probable partitions and wrong
// clocks.
func (r Survey) members() api.Check {
	c := api.Check{Name: api.CheckMembers}
	c.Summary = prose.Count(len(r.Answers), "node") + " responded"
	if len(r.Silent) > 0 {
		c.Summary = fmt.Sprintf("%d of %s responded", len(r.Answers), prose.Count(len(r.Answers)+len(r.Silent), "node"))
	}
	for _, u := range r.Unsupported {
		c.Findings = append(c.Findings, api.Finding{
			Code:  "node_unsupported",
			What:  u.Name + " " + u.Reason,
			Nodes: []string{u.Name},
			Next:  showStatus + " # stop the node or upgrade it to 0.10.0, and then run: meshgw remove " + u.Name,
		})
	}
	strays := r.strays()
	c.Findings = append(c.Findings, strayFindings(strays)...)
	lost := r.failedMembers(strays)
	c.Findings = append(c.Findings, r.busyMembers(&lost)...)
	partition, explained := r.partition(lost)
	c.Findings = append(c.Findings, partition...)
	c.Findings = append(c.Findings, r.silentMembers(lost, strays)...)
	mismatches, otherKeys := r.keyMismatches()
	for _, name := range lost.keys {
		if explained[name] || otherKeys[name] {
			continue
		}
		found := r.lostMember(name, lost.nodes[name])
		found.Since = lost.since[name]
		if len(partition) > 0 { // the node may be well
			found.Next = showStatus
		}
		c.Findings = append(c.Findings, found)
	}
	links := r.links(lost, strays)
	if len(r.Answers) > 1 && len(links)+len(lost.keys)+len(strays.keys) == 0 {
		c.Summary += ", all reach each other"
	}
	c.Findings = slices.Concat(
		c.Findings,
		links,
		r.clocks(),
		mismatches,
		r.reported("gossip_key_retired"),
		r.reported("other_mesh"),
		r.reported("counts_missing", "own_quota_ignored", "tenant_schedule_ignored"),
		r.reported("drain_forgotten"),
		r.reported("restart_needed", "settings_invalid"),
		r.reported("no_routes"),
		r.reported("seed_unreached"),
		r.dnsFindings(),
		r.reported("initial_keyring_outdated"),
	)
	builds := grouped(r, func(a NodeReport) []string { return []string{a.Build} })
	if len(builds.keys) > 1 {
		c.Notes = builds.findings("node_version", func(build string, nodes []string) (what, next string) {
			return fmt.Sprintf("%s %s meshgw %s", joinSome(nodes), verb(len(nodes), "runs", "run"), build), showStatus
		})
	}
	c.Notes = slices.Concat(c.Notes, r.reported("drain_kept"), r.dnsNotes())
	return c
}

// lostMember describes a member that has failed according to some nodes. Its process is known to have ended only if its
// machine refuses connections. Otherwise it may be running behind a broken network.
func (r Survey) lostMember(name string, reporters []string) api.Finding {
	found := api.Finding{Code: "node_failed", Nodes: []string{name}, Next: removeMember(name)}
	refused := r.nodesWhere(func(a NodeReport) bool {
		return slices.ContainsFunc(a.Members, func(m Member) bool { return m.Name == name && m.Refuses })
	})
	switch successor := r.successor(name); {
	case successor != "":
		found.What = fmt.Sprintf("%s has failed, and %s runs at its address: remove %s if it was renamed or replaced",
			name, successor, name)
	case len(refused) > 0:
		found.What = fmt.Sprintf("%s has failed%s: start it again, or remove it if it will not come back",
			name, r.reporters(reporters, name))
	default:
		found.What = fmt.Sprintf("%s has failed or is unreachable%s: check its machine and the network to it",
			name, r.reporters(reporters, name))
		found.Next = removeUnreachable(name)
	}
	return found
}

// silentMembers reports live members that did not respond, together if the reason is the same.
func (r Survey) silentMembers(lost groups[string], strays groups[Stray]) (all []api.Finding) {
	type alike struct {
		reason  string
		onlyUDP bool // packets arrive, connections do not
	}
	var silent groups[alike]
	full := map[alike]string{} // the first reason, with an address
	for _, s := range r.Silent {
		if _, failed := lost.nodes[s.Name]; failed || s.Status != api.MemberAlive || isStray(strays, s.Name) {
			continue
		}
		kind := alike{reason: s.Reason[strings.LastIndex(s.Reason, ": ")+1:] + s.clockHint()}
		kind.onlyUDP = s.Code == api.UnansweredTimeout && r.reachedFromHere(s.Name) && !r.isOnLoopback(s.Name)
		if _, known := full[kind]; !known {
			full[kind] = s.Reason + s.clockHint()
		}
		silent.add(kind, s.Name, time.Time{})
	}
	for _, kind := range silent.keys {
		names := silent.nodes[kind]
		found := api.Finding{
			Code: "node_silent",
			What: fmt.Sprintf("%s %s alive in gossip, but %s not respond: %s",
				joinSome(names), verb(len(names), "is", "are"), verb(len(names), "does", "do"), full[kind]),
			Nodes: names,
			Next:  showStatus,
		}
		switch {
		case kind.onlyUDP:
			found.What += ". UDP packets arrive, so TCP to the gossip port is probably blocked"
			found.Next = OnNode(names[0], showListeners)
		case r.isCutOff():
			found.What += ". No other node responds, so the network of " + r.Node + " is probably the cause"
			found.Next = OnNode(r.Node, showRoute(r.Answers[0].Members[0].Host))
		}
		all = append(all, found)
	}
	return all
}

func (r Survey) responded(name string) bool {
	return slices.ContainsFunc(r.Answers, func(a NodeReport) bool { return a.Node == name })
}

// isCutOff reports whether only r.Node responded, though it knows several others.
func (r Survey) isCutOff() bool {
	return len(r.Answers) == 1 && len(r.Silent) > 1 && len(r.Answers[0].Members) > 0
}

// successor returns the live node that runs at the address of a failed one; empty if there is none.
func (r Survey) successor(failed string) string {
	for _, a := range r.Answers {
		for _, m := range a.Members {
			if m.Name == failed && m.Successor != "" {
				return m.Successor
			}
		}
	}
	return ""
}

// clockHint adds another possible cause of an expired certificate.
func (s Unreachable) clockHint() string {
	if s.Code == api.UnansweredCertificateExpired { // a certificate that is not valid yet has this code too
		return " (or a clock is wrong)"
	}
	return ""
}

// failedMembers returns the failed members and the nodes that report them. Strays are not failed.
func (r Survey) failedMembers(strays groups[Stray]) (lost groups[string]) {
	for _, a := range r.Answers {
		for _, m := range a.Members {
			if m.Status == api.MemberFailed && !isStray(strays, m.Name) {
				lost.add(m.Name, a.Node, m.Since)
			}
		}
	}
	slices.Sort(lost.keys)
	return lost
}

// busyMembers reports members that have failed for all others, but responded, and removes them
// from lost: they are not dead.
func (r Survey) busyMembers(lost *groups[string]) (busy []api.Finding) {
	lost.keys = slices.DeleteFunc(lost.keys, func(name string) bool {
		if !r.responded(name) || len(r.aliveFor(name)) > 0 {
			return false
		}
		const format = "%s responds, but too slowly for gossip%s: its machine is busy, or UDP packets are lost"
		busy = append(busy, api.Finding{
			Code:  "node_busy",
			What:  fmt.Sprintf(format, name, r.reporters(lost.nodes[name], name)),
			Nodes: []string{name},
			Since: lost.since[name],
			Next:  showTop,
		})
		return true
	})
	return busy
}

// reporters names the nodes that report a member, unless all others do.
func (r Survey) reporters(nodes []string, member string) string {
	for _, a := range r.Answers {
		if a.Node != member && !slices.Contains(nodes, a.Node) {
			return ", as reported by " + joinSome(nodes)
		}
	}
	return ""
}

// aliveFor returns the nodes that see a member alive.
func (r Survey) aliveFor(name string) []string {
	return r.nodesWhere(func(a NodeReport) bool {
		return slices.ContainsFunc(a.Members, func(m Member) bool {
			return m.Name == name && m.Status == api.MemberAlive
		})
	})
}

// partition reports failures that look like a network partition rather than crashes, and which
// of the lost members they explain.
func (r Survey) partition(lost groups[string]) (all []api.Finding, explained map[string]bool) {
	explained = map[string]bool{}
	isolated := r.nodesWhere(func(a NodeReport) bool { return a.Isolated })
	regions := map[string]int{}
	gone := map[string]int{}
	in := map[string]string{}
	for _, a := range r.Answers {
		for _, m := range append(a.Members, Member{Name: a.Node, Region: a.Region}) {
			if _, seen := in[m.Name]; seen {
				continue
			}
			in[m.Name] = m.Region
			regions[m.Region]++
			if slices.Contains(lost.keys, m.Name) {
				gone[m.Region]++
			}
		}
	}
	if len(isolated) > 0 {
		const format = "%s %s less than half of the mesh: probably a network partition"
		all = append(all, api.Finding{
			Code:  "node_isolated",
			What:  fmt.Sprintf(format, joinSome(isolated), verb(len(isolated), "reaches", "reach")),
			Nodes: isolated,
			Next:  showStatus,
		})
	}
	for _, region := range slices.Sorted(maps.Keys(gone)) {
		if gone[region] == regions[region] && gone[region] > 1 {
			const format = "all %d nodes of region %s are unreachable: probably a network partition"
			found := api.Finding{
				Code: "region_unreachable",
				What: fmt.Sprintf(format, gone[region], region),
				Next: showStatus,
			}
			for _, name := range lost.keys {
				since := lost.since[name]
				if in[name] == region {
					explained[name] = true
					found.Nodes = append(found.Nodes, name)
					if found.Since.IsZero() || since.Before(found.Since) {
						found.Since = since
					}
				}
			}
			all = append(all, found)
		}
	}
	for _, name := range lost.keys { // failed for some nodes, alive for others
		if alive := r.aliveFor(name); len(alive) > 0 {
			explained[name] = true
			const format = "%s is alive according to %s, but failed according to %s: probably a network partition"
			all = append(all, api.Finding{
				Code:  "node_disputed",
				What:  fmt.Sprintf(format, name, joinSome(alive), joinSome(lost.nodes[name])),
				Nodes: []string{name},
				Since: lost.since[name],
				Next:  showStatus,
			})
		}
	}
	return all, explained
}

// strays returns the live nodes that cannot be reached at the address that they advertise. What one node alone
// reports is a broken connection if packets of any other node arrive there.
func (r Survey) strays() (strays groups[Stray]) {
	if r.isCutOff() {
		return strays
	}
	strays = grouped(r, func(a NodeReport) []Stray { return a.Strays })
	strays.keys = slices.DeleteFunc(strays.keys, func(s Stray) bool {
		return (len(strays.nodes[s]) == 1 && r.reached(s.Name)) || r.wasOnlyLate(s, strays.nodes[s])
	})
	slices.SortFunc(strays.keys, func(a, b Stray) int {
		return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.From, b.From))
	})
	return strays
}

// wasOnlyLate reports whether the reporters' checks of a stray must have timed out, as they do on a busy machine. No
// firewall stands between two nodes on loopback. Elsewhere, an answer to the survey shows that a reporter has reached the port.
func (r Survey) wasOnlyLate(s Stray, reporters []string) bool {
	host, _, _ := net.SplitHostPort(s.Address) // empty if the address is malformed
	if host != s.From {
		return false
	}
	if isLoopback(host) {
		return true
	}
	return slices.Contains(reporters, r.Node) && r.responded(s.Name) && r.reached(s.Name)
}

func isLoopback(host string) bool { return net.ParseIP(host).IsLoopback() }

// isOnLoopback reports whether a member gossips on a loopback address.
func (r Survey) isOnLoopback(name string) bool {
	return slices.ContainsFunc(r.Answers, func(a NodeReport) bool {
		return slices.ContainsFunc(a.Members, func(m Member) bool { return m.Name == name && isLoopback(m.Host) })
	})
}

func isStray(strays groups[Stray], name string) bool {
	return slices.ContainsFunc(strays.keys, func(s Stray) bool { return s.Name == name })
}

func strayFindings(strays groups[Stray]) (all []api.Finding) {
	for _, s := range strays.keys {
		by := strays.nodes[s]
		host, port, err := net.SplitHostPort(s.Address)
		if err != nil {
			continue
		}
		const format = "%s advertises the address %s, where %s cannot reach it; its packets come from %s"
		finding := api.Finding{
			Code: "address_unreachable",
			What: fmt.Sprintf(format, s.Name, s.Address, joinSome(by), s.From) +
				": start it with --advertise " + net.JoinHostPort(s.From, port),
			Nodes: []string{s.Name},
			Next:  OnNode(s.Name, showListeners),
		}
		if host == s.From { // the address is right, but something blocks the port
			finding.What = fmt.Sprintf(
				"%s reaches %s, but cannot be reached from there at %s: port %s is closed, for example by a firewall",
				s.Name,
				joinSome(by),
				s.Address,
				port,
			)
			finding.Next = OnNode(by[0], showRoute(host))
		}
		all = append(all, finding)
	}
	return all
}

// reached reports whether any node can reach the named one.
func (r Survey) reached(name string) bool {
	return slices.ContainsFunc(r.Answers, func(a NodeReport) bool { return a.reaches(name) })
}

// reachedFromHere reports whether the surveying node can reach the named node.
func (r Survey) reachedFromHere(name string) bool {
	return slices.ContainsFunc(r.Answers, func(a NodeReport) bool { return a.Node == r.Node && a.reaches(name) })
}

func (a NodeReport) reaches(name string) bool {
	return slices.ContainsFunc(a.Members, func(m Member) bool {
		return m.Name == name && m.Status == api.MemberAlive && m.Reached
	})
}

// linkBroken is the code of a link that carries no packets in either direction.
const linkBroken = "link_broken"

// links reports pairs of live nodes that lose packets to each other, each pair once.
func (r Survey) links(lost groups[string], strays groups[Stray]) (all []api.Finding) {
	long := maxSilence + time.Duration(len(r.Answers))*maxSilencePerNode
	type view struct{ silent, known bool }
	hears := map[[2]string]view{} // whether the first node receives packets from the second
	for _, a := range r.Answers {
		for _, m := range a.Members {
			hears[[2]string{a.Node, m.Name}] = view{silent: m.Heard > long.Seconds(), known: m.Heard >= 0}
		}
	}
	reported := map[[2]string]bool{}
	for _, a := range r.Answers {
		for _, m := range a.Members {
			pair := [2]string{min(a.Node, m.Name), max(a.Node, m.Name)}
			if m.Status != api.MemberAlive || m.Reached || reported[pair] {
				continue
			}
			if slices.Contains(lost.keys, m.Name) || r.isUnreachable(m.Name) {
				continue
			}
			if isStray(strays, m.Name) || isStray(strays, a.Node) {
				continue
			}
			reported[pair] = true
			there := hears[[2]string{m.Name, a.Node}]
			back := hears[[2]string{a.Node, m.Name}]
			what := fmt.Sprintf("%s and %s cannot reach each other by UDP", pair[0], pair[1])
			code := "link_one_way"
			switch {
			case there.silent && back.known && !back.silent:
				what = oneWayText(a.Node, m.Name)
			case back.silent && there.known && !there.silent:
				what = oneWayText(m.Name, a.Node)
			case back.known && !back.silent:
				code = "link_lossy"
				what = fmt.Sprintf(
					"%s does not answer the probes of %s, though other packets arrive: packets are lost between them",
					m.Name,
					a.Node,
				)
			default:
				code = linkBroken
			}
			all = append(
				all,
				api.Finding{Code: code, What: what, Nodes: pair[:], Next: OnNode(a.Node, showRoute(m.Host))},
			)
		}
	}
	return r.mergeLinks(all)
}

// mergeLinks returns one finding for a node that is part of all broken connections, and has one to each other node.
func (r Survey) mergeLinks(links []api.Finding) []api.Finding {
	for _, a := range r.Answers {
		others := slices.ContainsFunc(links, func(f api.Finding) bool {
			return !slices.Contains(f.Nodes, a.Node) || f.Code != linkBroken
		})
		if len(links) > 1 && len(links) == len(r.Answers)-1 && !others {
			const format = "UDP packets between %s and all other nodes do not arrive, though it responds over TCP"
			return []api.Finding{{
				Code:  "udp_blocked",
				What:  fmt.Sprintf(format, a.Node),
				Nodes: []string{a.Node},
				Next:  links[0].Next,
			}}
		}
	}
	return links
}

// isUnreachable reports whether a node does not respond and cannot be reached by any other. Then
// the node is the problem, not a connection.
func (r Survey) isUnreachable(name string) bool {
	return slices.ContainsFunc(r.Silent, func(s Unreachable) bool { return s.Name == name }) && !r.reached(name)
}

func oneWayText(from, to string) string {
	return fmt.Sprintf("packets from %s do not reach %s, but packets from %s reach %s: the link works only one way",
		from, to, to, from)
}

// clocks reports clocks that differ from that of r.Node by more than maxSkew, even if the
// response took its whole time in one direction. If most do, that of r.Node is wrong.
func (r Survey) clocks() (all []api.Finding) {
	var wrong []string
	var offs []time.Duration
	for _, a := range r.Answers {
		if a.Node == r.Node {
			continue
		}
		off := time.Duration(0)
		switch {
		case a.Clock.Before(a.Asked):
			off = a.Clock.Sub(a.Asked)
		case a.Clock.After(a.Answered):
			off = a.Clock.Sub(a.Answered)
		}
		if off.Abs() <= maxSkew {
			continue
		}
		all = append(all, wrongClock(a.Node, off, "that of "+r.Node))
		wrong = append(wrong, a.Node)
		offs = append(offs, off)
	}
	mostAreWrong := len(wrong) > 1 && 2*len(wrong) > len(r.Answers)
	if mostAreWrong && (slices.Min(offs) > 0) == (slices.Max(offs) > 0) { // all are off in the same direction
		return []api.Finding{wrongClock(r.Node, -offs[0], "those of "+joinSome(wrong))}
	}
	return all
}

func wrongClock(node string, off time.Duration, others string) api.Finding {
	skew := off.Abs().Round(100 * time.Millisecond)
	return api.Finding{
		Code:  "clock_wrong",
		What:  fmt.Sprintf("the clock of %s is %v %s %s", node, skew, aheadOf(off), others),
		Nodes: []string{node},
		Next:  OnNode(node, showClock),
	}
}

func aheadOf(off time.Duration) string {
	if off > 0 {
		return "ahead of"
	}
	return "behind"
}
