package doctor

import (
	"fmt"
	"slices"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/text/prose"
)

// driftDelay is how long a node may serve an older table before it is reported. Changes
// usually take less than a second, anti-entropy takes two.
const driftDelay = 10 * time.Second

// routes checks that all nodes serve the whole newest table.
func (r Survey) routes(shares []*routeShares) api.Check {
	c := api.Check{
		Name:  api.CheckRoutes,
		Notes: slices.Concat(r.maintenance(), r.trial(), r.sources(), r.openGuards(true), r.uncheckedGuards()),
	}
	version, digest, holders := r.newest()
	c.Summary = fmt.Sprintf("%s on version %d %s", prose.Count(holders, "node"), version, short(digest))
	if holders < len(r.Answers) {
		c.Summary = fmt.Sprintf("%d of %s on version %d %s",
			holders, prose.Count(len(r.Answers), "node"), version, short(digest))
	}
	for _, lag := range r.laggingNodes(version, digest) {
		behind := prose.Count(int(lag.VersionsBehind), "version")
		const format = "%s is on version %d %s, %s behind: %s"
		c.Findings = append(c.Findings, api.Finding{
			Code:  "node_behind",
			What:  fmt.Sprintf(format, lag.Name, lag.RoutesVersion, short(lag.RoutesDigest), behind, lag.Reason),
			Nodes: []string{lag.Name},
			Since: lag.Since,
			Next:  showDrift,
		})
	}
	harmful, intended := r.harmfulChanges(shares)
	c.Notes = append(c.Notes, intended...)
	c.Findings = slices.Concat(
		c.Findings,
		harmful,
		r.openGuards(false),
		r.reported("teams_unsupported", "area_clash", "team_route_broken", "team_removed"),
		r.staleEnvoys(),
		r.reported("proxy_untrusted"),
		r.reported("region_without_nodes"),
		r.partialMaintenance(),
		r.reported("tenant_clash"),
		r.reported("key_scopes_differ"),
		r.reported("tenants_misplaced"),
		r.reported("tenants_unserved"),
		r.reported("feature_failing"),
	)
	var pending groups[api.Pending]
	var conflicts groups[int]
	for _, a := range r.Answers {
		for _, p := range a.Routes.Pending {
			if isSetting(p) {
				continue
			}
			pending.add(p, a.Node, time.Time{})
		}
		if a.Routes.Conflicts > 0 {
			conflicts.add(a.Routes.Conflicts, a.Node, time.Time{})
		}
	}
	c.Findings = append(
		c.Findings,
		pending.findings("not_served", func(p api.Pending, nodes []string) (what, next string) {
			return p.Text(), commandFor(p, nodes[0])
		})...)
	c.Findings = append(
		c.Findings,
		conflicts.findings("edits_overwritten", func(n int, _ []string) (what, next string) {
			const advice = " overwritten by concurrent edits: apply these objects again"
			return prose.Count(n, "edit") + " " + verb(n, "was", "were") + advice, showHistory
		})...)
	return c
}

// isSetting reports whether p is a setting that the release of a node does not know. Clients get the same from
// the node.
func isSetting(p api.Pending) bool { return p.Kind == "setting" }

// endedProcess reports whether p is a change that a node has set aside because it ended its process.
func endedProcess(p api.Pending) bool { return p.Kind == "version" }

// commandFor returns the command that helps with an object or a route file that node cannot
// serve.
func commandFor(p api.Pending, node string) string {
	switch p.Code {
	case api.PendingFileDiffers, api.PendingAwaitsNodes: // the command asks the nodes again
		return OnNode(node, diffFile(p.Name))
	case api.PendingNotDeleted:
		return OnNode(node, diffFile(p.Name)+" --prune")
	case api.PendingOnTrial:
		return showTrial
	case api.PendingFileInvalid:
		return OnNode(node, checkFile(p.Name))
	case api.PendingAddressInUse:
		return OnNode(node, showListeners)
	case api.PendingSetAside:
		return replaceTable(node)
	case api.PendingNoListener:
		return fixListeners
	}
	return showHistory
}

// newest returns the newest table and how many nodes serve it.
func (r Survey) newest() (version uint64, digest string, holders int) {
	for _, a := range r.Answers {
		if a.Routes.Version > version || (a.Routes.Version == version && a.Routes.Digest > digest) {
			version = a.Routes.Version
			digest = a.Routes.Digest
		}
	}
	for _, a := range r.Answers {
		if a.Routes.Version == version && a.Routes.Digest == digest {
			holders++
		}
	}
	return version, digest, holders
}

// laggingNodes returns the nodes that will not catch up by themselves: they have served an older
// table for longer than driftDelay, or are more than one version behind. Those that have set the
// newest aside are left out: it is pending there.
func (r Survey) laggingNodes(version uint64, digest string) []api.DriftNode {
	self := map[string]api.RoutesStatus{}
	for _, a := range r.Answers {
		self[a.Node] = a.Routes
	}
	all := r.reportedLags(self)
	for name, own := range self { // no other node has reported it yet
		known := slices.ContainsFunc(all, func(d api.DriftNode) bool { return d.Name == name })
		if !known && (own.Version != version || own.Digest != digest) {
			all = append(all, api.DriftNode{
				Name:           name,
				RoutesVersion:  own.Version,
				RoutesDigest:   own.Digest,
				VersionsBehind: version - own.Version,
				Reason:         "not received yet",
				Code:           api.DriftNotReceived,
				Since:          r.Now,
			})
		}
	}
	var lasting []api.DriftNode
	for _, lag := range all {
		own := self[lag.Name].Pending
		lacksOnlySetting := lag.VersionsBehind == 0 && len(own) == 1 && isSetting(own[0])
		if slices.ContainsFunc(own, endedProcess) || lacksOnlySetting {
			continue
		}
		if lag.VersionsBehind > 1 || lag.Code != api.DriftNotReceived || r.Now.Sub(lag.Since) > driftDelay {
			lasting = append(lasting, lag)
		}
	}
	return lasting
}

// reportedLags merges what all nodes report about lagging nodes: one entry per node, with the
// earliest Since. An entry is dropped if the node itself has reported another table
// since. If r.Node has an entry, its text is used.
func (r Survey) reportedLags(self map[string]api.RoutesStatus) (all []api.DriftNode) {
	place := map[string]int{}
	for _, a := range r.Answers {
		for _, lag := range a.Drift.Nodes {
			own, answered := self[lag.Name]
			if answered && (own.Version != lag.RoutesVersion || own.Digest != lag.RoutesDigest) {
				continue // the report is outdated
			}
			i, known := place[lag.Name]
			if !known {
				place[lag.Name] = len(all)
				all = append(all, lag)
				continue
			}
			if lag.Since.Before(all[i].Since) {
				all[i].Since = lag.Since
			}
			if a.Node == r.Node {
				lag.Since = all[i].Since
				all[i] = lag
			}
		}
	}
	return all
}
