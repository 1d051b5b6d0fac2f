package members

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/loop"
	"github.com/meshgw/meshgw/node/members/calls"
	"github.com/meshgw/meshgw/node/members/roster"
)

// unsupportedInterval is how often the members are checked for releases that are too old.
const unsupportedInterval = 2 * time.Second

// UnsupportedError says that a node runs a release before roster.OldestRelease. Its text follows the node's name.
type UnsupportedError struct{ Build string }

// Error implements error.
func (e UnsupportedError) Error() string {
	return fmt.Sprintf(
		"runs meshgw %s, which is too old for this mesh, so it gets no forwarded requests and bills are incomplete: "+
			"upgrade it one release at a time to %s or later, or stop it",
		e.Build,
		roster.OldestRelease,
	)
}

// RejectUnsupported replaces the answers of unsupported nodes with an UnsupportedError.
func RejectUnsupported(results []calls.Result, reports *roster.Roster) []calls.Result {
	for i, r := range results {
		report := reports.Find(r.Node)
		if report != nil && report.IsUnsupported() {
			results[i] = calls.Result{Node: r.Node, Err: UnsupportedError{Build: report.Build}}
		}
	}
	return results
}

// LogUnsupported logs an error for each unsupported node in the mesh, until ctx ends.
func LogUnsupported(ctx context.Context, members *List, log zerolog.Logger) {
	var logged map[string]string
	loop.Every(ctx, unsupportedInterval, func(time.Time) { logged = logNewUnsupported(members.All(), logged, log) })
}

// logNewUnsupported logs the live unsupported nodes, except those whose version is already in logged. It returns the next
// value of logged, which has versions by node name. A failed node stays in it, so that a restart is not logged again.
func logNewUnsupported(all []Info, logged map[string]string, log zerolog.Logger) map[string]string {
	next := map[string]string{}
	for _, info := range all {
		if !info.Report.IsUnsupported() {
			continue
		}
		name := info.Member.Name
		build := info.Report.Build
		if last, found := logged[name]; found && last == build {
			next[name] = build
		} else if info.Alive() {
			next[name] = build
			log.Error().
				Str("peer", name).
				Str("version", build).
				Str("reason", name+" "+UnsupportedError{Build: build}.Error()).
				Msg("a node runs an unsupported release")
		}
	}
	return next
}

// Before returns the names of the members that report a roster.Report.Capability below level. A failed member counts,
// because it may return.
func Before(level int, all []Info) (names []string) {
	for _, info := range all {
		isMember := info.Alive() || info.Member.Status == api.MemberFailed
		if isMember && info.Report.ID != "" && info.Report.Capability < level {
			names = append(names, info.Member.Name)
		}
	}
	return names
}

// CheckUpgraded returns an *api.Problem while a member would ignore a feature that is new in roster.CurrentRelease.
func CheckUpgraded(feature string, all []Info) error {
	older := Before(roster.CurrentCapability, all)
	if len(older) == 0 {
		return nil
	}
	return api.NewProblem(http.StatusConflict,
		"nothing was changed, because %s needs meshgw %s on all nodes: upgrade or remove %s",
		feature, roster.CurrentRelease, strings.Join(older, ", "))
}
