package api

import (
	"errors"
	"strconv"
)

// Wait counts the nodes that serve a version of the route table.
type Wait struct {
	Wanted int         `json:"wanted"` // The number of nodes that must serve the version.
	Held   int         `json:"held"`   // The number of nodes that serve the version.
	Late   []DriftNode `json:"late"`   // The members that serve an older version or are unreachable.
}

// Done reports whether enough nodes serve the version.
func (w Wait) Done() bool { return w.Held >= w.Wanted }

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

// Held counts the members that serve version or a newer one. what is as in CheckWait.
// Failed members count as late, because their last report may be outdated.
func (s Status) Held(what string, version uint64) Wait {
	w := Wait{Late: []DriftNode{}}
	for _, m := range s.Members {
		alive := m.Status == MemberAlive
		isExpected := alive || m.Status == MemberFailed
		isElsewhere := what == "region" && m.Region != s.Node.Region
		if !isExpected || m.Plain || isElsewhere {
			continue
		}
		w.Wanted++
		if alive && m.RoutesVersion >= version {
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
