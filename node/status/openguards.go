package status

import (
	"sync"

	"github.com/meshgw/meshgw/internal/sched"
	"github.com/meshgw/meshgw/node/doctor"
	"github.com/meshgw/meshgw/routetable"
)

// guardAudit keeps the open guards of the latest table, because finding them compares all routes.
type guardAudit struct {
	mu     sync.Mutex
	digest string
	found  []doctor.OpenGuard
}

// openGuards returns the first guards of a table that do not hold.
func (a *guardAudit) openGuards(table *routetable.Table) []doctor.OpenGuard {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.digest == table.Digest() {
		return a.found
	}
	a.digest = table.Digest()
	a.found = nil
	count := map[bool]int{} // so that the routes of controllers do not crowd out the other routes
	for _, p := range table.AllOpenGuards(sched.Yield) {
		route := table.CompiledRoute(routetable.ParseID(p.Object).Name)
		isGenerated := route.Program() != ""
		if count[isGenerated]++; count[isGenerated] <= maxFailures {
			a.found = append(
				a.found,
				doctor.OpenGuard{
					Route:      route.Name,
					Controller: route.Program(),
					Reason:     p.Message + " [" + p.Name + "]",
				},
			)
		}
	}
	return a.found
}
