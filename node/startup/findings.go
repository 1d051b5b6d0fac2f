package startup

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/gossip"
	"github.com/meshgw/meshgw/internal/text/printable"
	"github.com/meshgw/meshgw/node/doctor"
	"github.com/meshgw/meshgw/node/local"
)

// Problems is what has gone wrong since a node started.
type Problems struct {
	AwaitsRoutes string                 // why the node has no routes
	NotReady     string                 // why a node that has routes has not become ready
	Locked       []string               // files whose gossip key is no longer in the keyring
	Damaged      []string               // files that the node could not read and has set aside
	Seeds        []gossip.UnreachedSeed // a node that loses all its peers would need them
	OtherMeshes  []string               // describes the nodes of other meshes that this node has recently refused

	// KeyRetired is when other nodes retired the gossip key with which this node still serves. Such a node keeps
	// serving, because it may be on the larger side of a partition.
	KeyRetired time.Time
}

// Problems returns what has gone wrong since this node started.
func (s *Startup) Problems(self *local.Node, mesh *gossip.Mesh) Problems {
	// The path is absolute, because it appears in a command that is typed in another directory.
	dir, _ := filepath.Abs(self.Config.DataDir)
	p := Problems{
		Locked:      pathsIn(dir, s.fetcher.cfg.States.Locked()),
		Damaged:     pathsIn(dir, s.damage.unreplaced()),
		Seeds:       mesh.UnreachedSeeds(),
		OtherMeshes: s.fetcher.cfg.Record.Refusals(),
	}
	p.AwaitsRoutes, p.NotReady = s.Overdue()
	if !s.IsOutdated() { // an outdated node is reported as not ready
		p.KeyRetired = s.retired.PrimaryRetiredAt().UTC()
	}
	return p
}

// pathsIn returns the paths of the first files of a list. A node with many certificates has hundreds of files.
func pathsIn(dir string, names []string) (paths []string) {
	const most = 20
	for _, name := range names[:min(len(names), most)] {
		paths = append(paths, filepath.Join(dir, name))
	}
	return paths
}

// Findings describes the problems of a node for the doctor.
func (p Problems) Findings(node string) []api.Finding {
	all := slices.Concat(p.ofFiles(node), p.ofSeeds(node), doctor.Each("other_mesh", p.OtherMeshes, "meshgw status"))
	if p.NotReady != "" {
		all = append(all, api.Finding{
			Code: "node_not_ready",
			What: fmt.Sprintf("%s has not become ready since it started: %s", node, p.NotReady),
			Next: "meshgw status",
		})
	}
	if !p.KeyRetired.IsZero() {
		all = append(all, api.Finding{
			Code: "gossip_key_retired",
			What: "other nodes have retired the gossip key of " + doctor.Reporters + ". " +
				"Their changes and revocations no longer arrive, " +
				"and a node that restarts with this key does not become ready",
			Since: p.KeyRetired,
			Next: doctor.OnNode(node, "meshgw reload") +
				", after you copy the keyring file from a node with the new key",
		})
	}
	return all
}

// ofSeeds reports that no seed has sent routes or, if the node has routes, the seed addresses that have never worked.
func (p Problems) ofSeeds(node string) (all []api.Finding) {
	if p.AwaitsRoutes != "" {
		return []api.Finding{{
			Code: "no_routes",
			What: fmt.Sprintf("%s has no routes yet and answers all requests with 503: %s. "+
				"In a new mesh, start the other nodes or apply the first routes", node, p.AwaitsRoutes),
			Next: "meshgw agent --help # start the node again, with --join and the address of a running node",
		}}
	}
	for _, s := range p.Seeds {
		const format = "the seed address %s has never been reached by %s: %s"
		what := fmt.Sprintf(format, s.Seed, doctor.Reporters, s.Reason)
		all = append(all, api.Finding{Code: "seed_unreached", What: what, Next: "meshgw status"})
	}
	return all
}

// ofFiles reports the files that the node could not load.
func (p Problems) ofFiles(node string) (all []api.Finding) {
	if len(p.Locked) > 0 {
		all = append(all, api.Finding{
			Code: "file_locked",
			What: fmt.Sprintf("%s cannot decrypt %s, because the gossip key is no longer in the keyring. "+
				"If no entry is missing, delete the .locked files", node, firstOfFiles(p.Locked)),
			// The files may be the only copy, so the next step must not delete them.
			Next: doctor.OnNode(node, "meshgw reload") + ", after you add the old key to the end of the keyring file",
		})
	}
	if len(p.Damaged) > 0 {
		all = append(all, api.Finding{
			Code: "file_damaged",
			What: fmt.Sprintf("%s could not read stored data, and has set it aside as %s. "+
				"The entries are missing unless other nodes had them", node, firstOfFiles(p.Damaged)),
			Next: p.endDamage(node),
		})
	}
	return all
}

func firstOfFiles(paths []string) string {
	if len(paths) > 1 {
		return paths[0] + " and other files"
	}
	return paths[0]
}

// endDamage returns the next step for damaged files. Deleting an unrecovered file accepts its loss too, but leaves no
// note in the statements. Only a node that is not ready needs that, because it may refuse the command.
func (p Problems) endDamage(node string) string {
	isUnrecovered := func(path string) bool { return strings.HasSuffix(path, ".unrecovered.damaged") }
	if p.NotReady == "" && slices.ContainsFunc(p.Damaged, isUnrecovered) {
		return doctor.OnNode(node, "meshgw accept-loss") + ", if no other node and no backup has the entries"
	}
	command := []string{"rm"}
	for _, path := range p.Damaged {
		command = append(command, printable.ShellWord(path))
	}
	return doctor.OnNode(node, strings.Join(command, " ")) + ", if no entry is missing"
}
