package doctor

import (
	"fmt"
	"time"

	"github.com/meshgw/meshgw/api"
)

// KindEndpointSet is the EmptyRegion.Kind of an endpoint set.
const KindEndpointSet = "endpoint set"

// EmptyRegion is a region without nodes, with the objects that refer to it in the same way.
type EmptyRegion struct {
	Region  string `json:"region"`
	Kind    string `json:"kind"` // the kind of the objects
	Name    string `json:"name"` // the name of the first object
	Objects int    `json:"objects"`
	Reason  string `json:"reason"` // says what does not work, and which regions have nodes
}

// emptyRegions reports objects that refer to a region without nodes.
func (r Survey) emptyRegions() []api.Finding {
	found := grouped(r, func(a NodeReport) []EmptyRegion { return a.EmptyRegions })
	all := found.findings("region_without_nodes", func(e EmptyRegion, _ []string) (what, next string) {
		objects := e.Kind + " " + e.Name
		if e.Objects > 1 {
			objects += fmt.Sprintf(" and %d more", e.Objects-1)
		}
		next = fixRegion
		if e.Kind == KindEndpointSet {
			next = removeSet(e.Name, e.Region)
		}
		return objects + ": " + e.Reason, next
	})
	for i, empty := range found.keys {
		all[i].Region = empty.Region
	}
	return all
}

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

// unusableSecrets reports objects that cannot use the current content of their secrets.
func (r Survey) unusableSecrets() []api.Finding {
	found := grouped(r, func(a NodeReport) []string { return a.UnusableSecrets })
	return found.findings(
		"secret_unusable",
		func(problem string, _ []string) (what, next string) { return problem, fixSecret },
	)
}
