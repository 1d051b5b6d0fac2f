// Package part lets each part of a node declare what it adds to the node. Package node has the list of parts, and
// derives from it the replicated states, the services, the admin API, the background loops, the metrics and the
// findings. "Adding a part" in node/DESIGN.md has an example.
package part

import (
	"context"
	"sync"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/admincalls"
	"github.com/meshgw/meshgw/internal/state/saved"
)

// Part lists what a part adds to a node. Only Name is required. A part lives as long as the node, and all of its
// functions must be safe for concurrent use.
type Part struct {
	// Name identifies the part. A feature's name also appears in the status and in the admin API.
	Name string

	// States are the part's rows in the table of replicated states.
	States []saved.Row

	// Services answer the calls of other nodes, by name. A name cannot change after a release.
	Services map[string]Service

	// Calls are the part's rows in the table of admin calls. The paths of a feature begin with /v1/features/NAME.
	Calls []admincalls.Call

	// Run does the part's background work until ctx ends, which is after the last request.
	Run func(ctx context.Context)

	// Metrics are exported at /metrics, and listed in docs/reference/metrics.md with their help texts.
	Metrics []prometheus.Collector

	// Findings returns what is wrong with the part at this node, for the doctor. Each finding has a code. Findings
	// must not block.
	Findings func() []api.Finding
}

// Service answers a call from a node of the mesh.
type Service = func(request []byte) ([]byte, error)

// Together returns a Run that runs all loops, each in its own goroutine.
func Together(loops ...func(context.Context)) func(context.Context) {
	return func(ctx context.Context) {
		var all sync.WaitGroup
		for _, run := range loops {
			all.Go(func() { run(ctx) })
		}
		all.Wait()
	}
}
