package status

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

// frozenAfter is how long a write may take before the disk counts as frozen.
const frozenAfter = 10 * time.Second

// Reloads keeps what the last reload could not do. It is safe for concurrent use.
type Reloads struct {
	failedReload atomic.Pointer[[]string]
	restartFor   atomic.Pointer[[]string]
	badSettings  atomic.Pointer[[]string]
}

// SetUnread records the files that could not be read. err is nil if there are none.
func (r *Reloads) SetUnread(err error) { r.failedReload.Store(errorLines(err)) }

// SetBadSettings records the mistakes in the settings. err is nil if there are none.
func (r *Reloads) SetBadSettings(err error) { r.badSettings.Store(errorLines(err)) }

// SetRestartFor records the keys of the settings whose new values wait for a restart.
func (r *Reloads) SetRestartFor(keys []string) { r.restartFor.Store(&keys) }

// Unfinished returns the operations that were started and not completed, and other risks that are not visible in
// normal operation.
func (rep *Reporter) Unfinished() doctor.Unfinished {
	l := rep.Reloads
	u := doctor.Unfinished{
		ClosedWays:  rep.RegionLinks.Closed(),
		Unread:      loaded(&l.failedReload),
		RestartFor:  loaded(&l.restartFor),
		BadSettings: loaded(&l.badSettings),
	}
	if len(u.RestartFor) > 0 {
		u.Restart = machine.RestartCommand()
	}
	u.DrainedSince, u.DrainedBy = rep.Rotation.Drained()
	u.DrainKept = rep.Rotation.IsKept()
	u.ManyKeys = rep.Keys.ManySince()
	u.InitialKeyring = members.InitialKeyringProblem(rep.Self, rep.Gossip)
	u.OtherMeshes = rep.Record.Refusals()
	if !rep.Startup.IsOutdated() { // an outdated node is reported as not ready
		u.KeyRetired = rep.RetiredKeys.PrimaryRetiredAt().UTC()
	}
	u.AwaitsRoutes, u.NotReady = rep.Startup.Overdue()
	// The path is absolute, because it appears in a command that is typed in another directory.
	dir, _ := filepath.Abs(rep.Self.Config.DataDir)
	if waited := rep.Self.Dir.Stalled(); waited >= frozenAfter {
		u.Frozen = &doctor.FrozenDisk{Dir: dir, Since: rep.Self.Now().Add(-waited).UTC()}
	}
	routes := rep.Routes.SaveError()
	if why := cmp.Or(routes, rep.Self.Dir.Unsaved()); why != "" {
		u.Unsaved = &doctor.Unsaved{Dir: dir, Reason: why, ButRoutes: routes == ""}
	}
	u.Locked = pathsIn(dir, rep.States.Locked())
	u.Damaged = pathsIn(dir, rep.Self.Dir.Damaged())
	for _, s := range rep.Gossip.UnreachedSeeds() {
		u.SeedsLost = append(u.SeedsLost, doctor.SeedLost(s))
	}
	for _, s := range rep.Gossip.KeyMismatches() {
		u.Strangers = append(u.Strangers, doctor.KeyStranger{
			IP:          s.IP,
			Since:       s.Since.UTC(),
			Certificate: s.Certificate,
		})
	}
	for _, e := range rep.Plane.Unanswered() {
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
