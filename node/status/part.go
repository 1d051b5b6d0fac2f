package status

import (
	"encoding/json"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/meshgw/meshgw/internal/part"
)

// Part returns what the status and the doctor add to a node. metrics describes the node at /metrics.
func (rep *Reporter) Part(metrics *Collector) part.Part {
	return part.Part{
		Name: "status",
		Services: map[string]part.Service{
			FactsService:    func([]byte) ([]byte, error) { return json.Marshal(rep.Facts()) },
			EndpointService: rep.ServeEndpoint,
		},
		Calls:   rep.Calls(),
		Run:     rep.Run,
		Metrics: []prometheus.Collector{metrics},
	}
}
