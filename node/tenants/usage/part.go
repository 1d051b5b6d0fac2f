package usage

import "github.com/meshgw/meshgw/internal/part"

// Part returns what the usage of tenants and their statements add to a node.
func (a Admin) Part() part.Part {
	return part.Part{
		Name:     "usage",
		Services: map[string]part.Service{Service: a.Serve},
		Calls:    a.Calls(),
		Run:      a.Statements.Run,
		Findings: a.findings,
	}
}
