package availability

import (
	"fmt"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/text/printable"
	"github.com/meshgw/meshgw/node/doctor"
)

// drainReminder is how long a drain may last before it counts as forgotten.
const drainReminder = 10 * time.Minute

// Findings reports a drain of this node that lasts.
func (a *Manager) Findings() []api.Finding {
	since, by := a.rotation.Drained()
	return Drain{Since: since, By: by, IsKept: a.rotation.IsKept()}.Findings(a.self.Config.Node.Name, a.self.Now())
}

// Drain describes the drain of a node.
type Drain struct {
	Since  time.Time // zero if the node is not drained
	By     string
	IsKept bool // the drain outlasts restarts
}

// Findings reports a drain that is meant to last, or that has lasted so long that it was probably forgotten.
func (d Drain) Findings(node string, now time.Time) []api.Finding {
	undrain := "meshgw undrain " + printable.ShellWord(node)
	switch {
	case d.Since.IsZero():
		return nil
	case d.IsKept:
		what := node + " is drained, and stays drained after a restart"
		return []api.Finding{{Code: "drain_kept", What: what, Since: d.Since, Next: undrain}}
	case now.Sub(d.Since) < drainReminder:
		return nil
	}
	by := ""
	if d.By != "" {
		by = " by " + d.By
	}
	const format = "%s has been drained%s for %s and gets no new requests"
	what := fmt.Sprintf(format, node, by, doctor.FormatDuration(now.Sub(d.Since)))
	return []api.Finding{{Code: "drain_forgotten", What: what, Since: d.Since, Next: undrain}}
}
