package doctor

import (
	"fmt"
	"time"

	"github.com/meshgw/meshgw/api"
)

// sources notes each controller with its last write. A controller that has nothing to change writes nothing, so
// an old write is no finding.
func (r Survey) sources() (notes []api.Finding) {
	for _, a := range r.Answers {
		if a.Node != r.Node { // all nodes have the same
			continue
		}
		for _, s := range a.Sources {
			when := "at an unknown time"
			if !s.LastWrite.IsZero() {
				when = max(0, r.Now.Sub(s.LastWrite)).Round(time.Second).String() + " ago"
			}
			notes = append(notes, api.Finding{
				Code: "source",
				What: fmt.Sprintf("source %s owns %s, and last wrote %s", s.Name, s.Owns(), when),
				Next: showStatus,
			})
		}
	}
	return notes
}
