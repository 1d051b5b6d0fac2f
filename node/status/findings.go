package status

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/text/printable"
	"github.com/meshgw/meshgw/internal/text/prose"
	"github.com/meshgw/meshgw/node/doctor"
	"github.com/meshgw/meshgw/node/machine"
)

// ownFindings returns the findings whose causes belong to no single part.
func (rep *Reporter) ownFindings() []api.Finding {
	node := rep.Self.Config.Node.Name
	return slices.Concat(
		rep.Reloads.problems().findings(node),
		rep.diskProblems().findings(node),
		emptyRegionFindings(rep.emptyRegions(), rep.stoppedNodes()),
		featureFindings(node, rep.FeatureProblems()),
		rep.untrustedProxyFindings(node),
	)
}

// untrustedProxyFindings names a peer that seems to be a load balancer which the node's settings do not list.
func (rep *Reporter) untrustedProxyFindings(node string) []api.Finding {
	last := rep.Plane.LastForwarder()
	if last == nil || time.Since(last.At) > doctor.Recent {
		return nil
	}
	what := last.Peer.String() + " forwards requests for public addresses that an address list refuses, " +
		"but is not a trusted proxy: if it is your load balancer, add it to --trusted-proxies"
	return doctor.Each("proxy_untrusted", []string{what}, doctor.OnNode(node, "meshgw requests"))
}

// featureFindings reports the failures of features whose routes are still served.
func featureFindings(node string, problems []string) []api.Finding {
	return doctor.Each("feature_failing", problems, doctor.OnNode(node, "meshgw status"))
}

// reloadProblems is what the last reload could not do.
type reloadProblems struct {
	Unread      []string // errors of files that could not be read
	BadSettings []string // why the node could not start again
	RestartFor  []string // keys of settings whose new values wait for a restart
	Restart     string   // the result of machine.RestartCommand; set only together with RestartFor
}

func (r *Reloads) problems() reloadProblems {
	p := reloadProblems{
		Unread:      loaded(&r.failedReload),
		BadSettings: loaded(&r.badSettings),
		RestartFor:  loaded(&r.restartFor),
	}
	if len(p.RestartFor) > 0 {
		p.Restart = machine.RestartCommand()
	}
	return p
}

func (p reloadProblems) findings(node string) (all []api.Finding) {
	reload := doctor.OnNode(node, "meshgw reload")
	for _, why := range p.Unread {
		all = append(all, api.Finding{
			Code: "reload_failed",
			What: fmt.Sprintf("%s could not reload a file: %s", node, why),
			Next: reload + ", after you have corrected it",
		})
	}
	for _, why := range p.BadSettings {
		all = append(all, api.Finding{
			Code: "settings_invalid",
			What: fmt.Sprintf("%s would fail to restart with its current settings: %s", node, why),
			Next: reload + ", after you have corrected them",
		})
	}
	if len(p.RestartFor) > 0 {
		next := doctor.OnNode(node, cmp.Or(p.Restart, "systemctl restart meshgw"))
		if strings.HasPrefix(p.Restart, "kill ") {
			next += ", then start it again as before"
		}
		all = append(all, api.Finding{
			Code: "restart_needed",
			What: fmt.Sprintf("%s needs a restart to use its new settings: %s", node, strings.Join(p.RestartFor, ", ")),
			Next: next,
		})
	}
	return all
}

// frozenAfter is how long a write may take before the disk counts as frozen.
const frozenAfter = 10 * time.Second

// diskProblems is what is wrong with a data directory.
type diskProblems struct {
	dir            string
	frozenSince    time.Time // when a write began that neither finishes nor fails
	unsaved        string    // why a file could not be saved
	areRoutesSaved bool
}

func (rep *Reporter) diskProblems() diskProblems {
	// The path is absolute, because it appears in a command that is typed in another directory.
	dir, _ := filepath.Abs(rep.Self.Config.DataDir)
	routes := rep.Routes.SaveError()
	p := diskProblems{dir: dir, unsaved: cmp.Or(routes, rep.Self.Dir.Unsaved()), areRoutesSaved: routes == ""}
	if waited := rep.Self.Dir.Stalled(); waited >= frozenAfter {
		p.frozenSince = rep.Self.Now().Add(-waited).UTC()
	}
	return p
}

func (p diskProblems) findings(node string) (all []api.Finding) {
	if !p.frozenSince.IsZero() {
		all = append(all, api.Finding{
			Code: "disk_frozen",
			What: fmt.Sprintf("the disk of %s is frozen or very slow: "+
				"a write to %s has not finished, so the node cannot save changes", node, p.dir),
			Since: p.frozenSince,
			Next:  doctor.OnNode(node, "findmnt -T "+printable.ShellWord(p.dir)),
		})
	}
	if p.unsaved != "" {
		what := "serves the newest routes, but cannot save them"
		if p.areRoutesSaved {
			what = "cannot save rate limit counts, bans or other files"
		}
		all = append(all, api.Finding{
			Code: "disk_unwritable",
			What: fmt.Sprintf("%s %s: %s", node, what, p.unsaved),
			Next: doctor.OnNode(node, "df -h "+printable.ShellWord(p.dir)),
		})
	}
	return all
}

const kindEndpointSet = "endpoint set"

// emptyRegion is a region without nodes, with the objects that refer to it in the same way.
type emptyRegion struct {
	Region  string
	Kind    string // the kind of the objects
	Name    string // the name of the first object
	Objects int
	Reason  string // says what does not work, and which regions have nodes
}

// emptyRegions returns the regions without nodes that the route table or endpoint sets refer to.
func (rep *Reporter) emptyRegions() (all []emptyRegion) {
	known := rep.KnownRegions()
	place := map[[2]string]int{}
	add := func(region, effect, kind, name string) {
		i, ok := place[[2]string{region, effect}]
		if !ok {
			i = len(all)
			place[[2]string{region, effect}] = len(all)
			all = append(all, emptyRegion{
				Region: region,
				Kind:   kind,
				Name:   name,
				Reason: known.Explain(region, effect),
			})
		}
		all[i].Objects++
	}
	for _, r := range known.OfTable(rep.Routes.Table()) {
		add(r.Region, r.Effect, r.Object.Kind, r.Object.Name)
	}
	for name, region := range rep.Sets.Parts() {
		if _, hasNodes := known[region]; !hasNodes {
			add(region, "nothing updates its addresses", kindEndpointSet, name)
		}
	}
	return all[:min(len(all), maxFailures)]
}

// stoppedNodes returns the names of the nodes that have left the mesh in good order, by region.
func (rep *Reporter) stoppedNodes() map[string][]string {
	stopped := map[string][]string{}
	for _, m := range rep.Gossip.Members() {
		if m.Node && m.Status == api.MemberLeft {
			stopped[m.Region] = append(stopped[m.Region], m.Name)
		}
	}
	return stopped
}

// emptyRegionFindings suspects a mistake in the name of a region, unless that region has stopped nodes.
func emptyRegionFindings(regions []emptyRegion, stopped map[string][]string) (all []api.Finding) {
	for _, e := range regions {
		objects := e.Kind + " " + e.Name
		if e.Objects > 1 {
			objects += fmt.Sprintf(" and %d more", e.Objects-1)
		}
		next := "meshgw routes get # save it, correct the region, then: meshgw routes apply FILE;" +
			" or start a node with that --region"
		what := objects + ": " + e.Reason
		if names := stopped[e.Region]; len(names) > 0 {
			const format = "all nodes of region %s have stopped (%s), which affects %s: start a node there"
			what = fmt.Sprintf(format, e.Region, prose.List(slices.Sorted(slices.Values(names)), 6), objects)
			next = "meshgw status # if the region is closed for good, remove it from the routes"
		}
		if e.Kind == kindEndpointSet {
			next = "meshgw endpoint-set remove " + printable.ShellWord(e.Name) +
				" --region " + printable.ShellWord(e.Region) + " # only if the region will never have nodes again"
		}
		all = append(all, api.Finding{Code: "region_without_nodes", What: what, Region: e.Region, Next: next})
	}
	return all
}
