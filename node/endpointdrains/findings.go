package endpointdrains

import (
	"fmt"
	"slices"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/text/printable"
	"github.com/meshgw/meshgw/node/doctor"
)

// How long a drain may last before it counts as forgotten.
const (
	reminder         = time.Hour      // enough for a deploy or a reboot
	sessionsReminder = 24 * time.Hour // sticky sessions can last for a working day
)

// findings names the oldest drains. Their texts are the same at all nodes, so that the doctor merges them.
func findings(drains []api.EndpointDrain, now time.Time) (all []api.Finding) {
	slices.SortStableFunc(drains, func(a, b api.EndpointDrain) int { return a.Since.Compare(b.Since) })
	count := map[string]int{}
	for _, d := range drains {
		f := findingOf(d, now)
		count[f.Code]++
		if count[f.Code] <= doctor.MaxPerCode {
			all = append(all, f)
		}
	}
	return all
}

func findingOf(d api.EndpointDrain, now time.Time) api.Finding {
	what := fmt.Sprintf("%s has drained %s", d.By, d.Text())
	if d.Reason != "" {
		what += fmt.Sprintf(" (%q)", d.Reason)
	}
	next := "meshgw endpoint undrain " + printable.ShellWord(d.URL)
	if d.Upstream != "" {
		next += " --upstream " + printable.ShellWord(d.Upstream)
	}
	limit := reminder
	if d.KeepSessions {
		limit = sessionsReminder
	}
	if now.Sub(d.Since) < limit {
		return api.Finding{Code: "endpoint_drained", What: what, Since: d.Since, Next: next}
	}
	what += ", and may have forgotten the drain"
	return api.Finding{Code: "endpoint_drain_forgotten", What: what, Since: d.Since, Next: next}
}
