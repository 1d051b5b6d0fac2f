package traffic

import (
	"github.com/meshgw/meshgw/internal/part"
)

// Part returns what the traffic reports add to a node. Package admin has their calls.
func (r *Reports) Part() part.Part {
	return part.Part{
		Name:     "traffic",
		Services: map[string]part.Service{Service: r.Serve, HistoryService: r.ServeHistory},
		Run:      r.Run,
	}
}

// Part returns what the traffic reports of endpoints add to a node.
func (r *EndpointReports) Part() part.Part {
	return part.Part{
		Name:     "endpoint-traffic",
		Services: map[string]part.Service{EndpointService: r.Serve},
		Calls:    r.Calls(),
		Run:      r.Run,
	}
}

// Part returns what the list of recent requests adds to a node.
func (l RequestLister) Part() part.Part {
	return part.Part{
		Name:     "requests",
		Services: map[string]part.Service{RequestService: l.Serve, TraceService: l.ServeTrace},
		Calls:    l.Calls(),
	}
}

// Part returns what the list of log events adds to a node. Package admin has its call.
func (l EventLog) Part() part.Part {
	return part.Part{Name: "events", Services: map[string]part.Service{EventsService: l.Serve}}
}
