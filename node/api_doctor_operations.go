package node

import (
	"cmp"
	"path/filepath"
	"strings"
	"sync/atomic"
	"time"

	"github.com/meshgw/meshgw/node/doctor"
	"github.com/meshgw/meshgw/node/machine"
	"github.com/meshgw/meshgw/node/members"
)

const (
	diskProbeInterval = 10 * time.Second
	frozenAfter       = 10 * time.Second // how long a write may take before the disk counts as frozen
)

// unfinishedWork keeps operations that were started and not completed.
type unfinishedWork struct {
	failedReload atomic.Pointer[[]string] // files that the last reload could not read, and why

	restartFor  atomic.Pointer[[]string] // keys of settings whose new values wait for a restart
	badSettings atomic.Pointer[[]string] // mistakes in the settings, as of the last reload
}

// unfinished returns them for the doctor, together with other risks that are not visible in
// normal operation.
func (n *Node) unfinished() doctor.Unfinished {
	l := &n.unfinishedWork
	u := doctor.Unfinished{
		ClosedWays:  n.regionLinks.Closed(),
		Unread:      loaded(&l.failedReload),
		RestartFor:  loaded(&l.restartFor),
		BadSettings: loaded(&l.badSettings),
	}
	if len(u.RestartFor) > 0 {
		u.Restart = machine.RestartCommand()
	}
	u.DrainedSince, u.DrainedBy = n.rotation.Drained()
	u.DrainKept = n.rotation.IsKept()
	u.ManyKeys = n.keys.ManySince()
	u.InitialKeyring = members.InitialKeyringProblem(&n.self.Node, n.mesh.Mesh)
	u.OtherMeshes = n.record.Refusals()
	if !n.startup.IsOutdated() { // an outdated node is reported as not ready
		u.KeyRetired = n.retiredKeys.PrimaryRetiredAt().UTC()
	}
	u.AwaitsRoutes, u.NotReady = n.startup.Overdue()
	// The path is absolute, because it appears in a command that is typed in another directory.
	dir, _ := filepath.Abs(n.self.Config.DataDir)
	if waited := n.self.Dir.Stalled(); waited >= frozenAfter {
		u.Frozen = &doctor.FrozenDisk{Dir: dir, Since: n.self.Now().Add(-waited).UTC()}
	}
	routes := n.routes.SaveError()
	if why := cmp.Or(routes, n.self.Dir.Unsaved()); why != "" {
		u.Unsaved = &doctor.Unsaved{Dir: dir, Reason: why, ButRoutes: routes == ""}
	}
	u.Locked = pathsIn(dir, n.states.Locked())
	u.Damaged = pathsIn(dir, n.self.Dir.Damaged())
	for _, s := range n.mesh.UnreachedSeeds() {
		u.SeedsLost = append(u.SeedsLost, doctor.SeedLost(s))
	}
	for _, s := range n.mesh.KeyMismatches() {
		u.Strangers = append(u.Strangers, doctor.KeyStranger{
			IP:          s.IP,
			Since:       s.Since.UTC(),
			Certificate: s.Certificate,
		})
	}
	for _, e := range n.plane.Unanswered() {
		u.Unanswered = append(u.Unanswered, doctor.NoAnswer{
			Upstream: e.Upstream,
			Region:   e.Region,
			URL:      e.Endpoint,
			Clients:  e.Clients,
			Since:    e.Since.UTC(),
			InUse:    e.InUse,
		})
	}
	return u
}

// pathsIn returns the paths of the first files of a list. A node with many certificates has hundreds of files.
func pathsIn(dir string, names []string) (paths []string) {
	const most = 20
	for _, name := range names[:min(len(names), most)] {
		paths = append(paths, filepath.Join(dir, name))
	}
	return paths
}

// loaded returns the list that p points to.
func loaded(p *atomic.Pointer[[]string]) []string {
	if list := p.Load(); list != nil {
		return *list
	}
	return nil
}

func errorLines(err error) *[]string {
	if err == nil {
		return new([]string)
	}
	return new(strings.Split(err.Error(), "\n"))
}
