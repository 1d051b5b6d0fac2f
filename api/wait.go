package api

import (
	"context"
	"errors"
	"net/url"
	"strconv"
	"time"
)

// Wait counts the nodes that serve a version of the route table.
type Wait struct {
	Wanted int         `json:"wanted"` // The number of nodes that must serve the version, plus one for each entry of `late_envoys`.
	Held   int         `json:"held"`   // The number of nodes that serve the version.
	Late   []DriftNode `json:"late"`   // The members that serve an older version or are unreachable.

	LateEnvoys []string `json:"late_envoys,omitempty"` // The Envoys that have not acknowledged the version, each with the reason. Only a wait for all nodes includes Envoys.
}

// Done reports whether enough nodes serve the version.
func (w Wait) Done() bool { return w.Held >= w.Wanted }

// Confirmations counts the nodes that have applied a change and have saved it.
type Confirmations struct {
	Wanted int      `json:"wanted"` // The number of nodes that must confirm the change, plus one for each late Envoy.
	Held   int      `json:"held"`   // The number of nodes that have confirmed it. If this is below `wanted`, the wait has failed.
	Late   []string `json:"late"`   // The names of the nodes that have not confirmed it. For a ban, late Envoys follow, and their entries begin with `Envoy `.
}

// Done reports whether enough nodes have confirmed the change.
func (c Confirmations) Done() bool { return c.Held >= c.Wanted }

// WaitOptions say for which nodes a change waits.
type WaitOptions struct {
	Wait string // as in CheckWait

	// Timeout limits the wait. If it is zero, the wait lasts up to 30 seconds, and gives up on a node that has been
	// failed for five seconds.
	Timeout time.Duration
}

func (o WaitOptions) query() url.Values {
	return TenantOptions{Wait: o.Wait, Timeout: o.Timeout}.query()
}

// WithWait returns a client whose changes of secrets and bans wait for other nodes. The field Wait of their results
// counts these nodes.
func (c *Client) WithWait(o WaitOptions) *Client {
	waiting := *c
	waiting.wait = o
	return &waiting
}

// WaitForRoutes waits until nodes serve a version of the route table, or a newer version, and have saved it. If too few
// nodes do, the error is nil and the result names the late nodes.
func (c *Client) WaitForRoutes(ctx context.Context, version uint64, o WaitOptions) (Wait, error) {
	query := o.query()
	query.Set("version", strconv.FormatUint(version, 10))
	return get[Wait](ctx, c, "/v1/routes/wait", query)
}

// CheckWait returns an error unless what is all, region, a number of nodes or empty.
func CheckWait(what string) error {
	if what == "all" || what == "region" || what == "" {
		return nil
	}
	if n, err := strconv.Atoi(what); err != nil || n < 1 {
		return errors.New("must be all, region or a number of nodes")
	}
	return nil
}

// Awaited returns the members that a wait counts. what is as in CheckWait.
func (s Status) Awaited(what string) (members []Member) {
	for _, m := range s.Members {
		isExpected := m.Status == MemberAlive || m.Status == MemberFailed
		isElsewhere := what == "region" && m.Region != s.Node.Region
		if isExpected && !m.Plain && !isElsewhere {
			members = append(members, m)
		}
	}
	return members
}

// Serves reports whether the member serves version or a newer one. It is false for a failed member, whose last report
// may be outdated.
func (m Member) Serves(version uint64) bool {
	return m.Status == MemberAlive && m.RoutesVersion >= version
}

// Held counts the members that serve version or a newer one, whether or not they have saved it. what is as in CheckWait.
func (s Status) Held(what string, version uint64) Wait {
	w := Wait{Late: []DriftNode{}}
	for _, m := range s.Awaited(what) {
		w.Wanted++
		if m.Serves(version) {
			w.Held++
		} else {
			w.Late = append(w.Late, s.lateNode(m, version))
		}
	}
	if n, err := strconv.Atoi(what); err == nil {
		w.Wanted = n
	}
	return w
}

// lateNode describes a member that is late, with the reason if it is known.
func (s Status) lateNode(m Member, version uint64) DriftNode {
	for _, d := range s.Drift.Nodes {
		if d.Name == m.Name {
			return d
		}
	}
	late := DriftNode{
		Name:           m.Name,
		RoutesVersion:  m.RoutesVersion,
		RoutesDigest:   m.RoutesDigest,
		VersionsBehind: version - min(version, m.RoutesVersion),
	}
	if m.Status == MemberFailed {
		late.Reason = "unreachable"
	}
	return late
}
