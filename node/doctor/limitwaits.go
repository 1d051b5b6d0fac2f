package doctor

import (
	"fmt"
	"slices"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/telemetry/limitwaits"
)

// waitingLimits reports the limits that often make requests wait for another region.
func (r Survey) waitingLimits() (notes []api.Finding) {
	isElsewhere := func(a NodeReport) bool { return a.Region != r.Answers[0].Region }
	if !slices.ContainsFunc(r.Answers, isElsewhere) {
		return nil
	}
	var limits groups[string]
	sums := map[string]limitwaits.Frequent{}
	for _, a := range r.Answers {
		for _, w := range a.LimitWaits {
			limits.add(w.Limit, a.Node, time.Time{})
			sum := sums[w.Limit]
			w.Requests += sum.Requests
			w.Waits += sum.Waits
			w.Total += sum.Total
			sums[w.Limit] = w
		}
	}
	for _, name := range limits.keys {
		nodes := limits.nodes[name]
		notes = append(notes, api.Finding{
			Code:  "limit_waits",
			What:  joinSome(nodes) + ": " + describeWaits(sums[name]),
			Nodes: nodes,
			Next:  showLimits,
		})
	}
	return notes
}

func describeWaits(w limitwaits.Frequent) string {
	cure := "with `scope: region`, each region has its own count, and no request waits for another region"
	if w.IsLongQuota {
		cure = "a limit per hour, day or month avoids this only with `wait: auto`, without a cost, " +
			"and with a burst of at least ten requests for each node"
	}
	mean := w.Total / time.Duration(max(1, w.Waits))
	share := float64(w.Waits) / float64(max(1, w.Requests))
	return fmt.Sprintf("limit %s makes %s of its requests wait for another node, for %v on average; %s",
		w.Limit, percent(share), mean.Round(time.Millisecond), cure)
}
