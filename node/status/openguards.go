package status

import (
	"sync"
	"time"

	"github.com/meshgw/meshgw/node/doctor"
	"github.com/meshgw/meshgw/routetable"
)

// auditWait is how long the facts wait for an audit. The doctor waits only calls.Timeout for them.
const auditWait = 500 * time.Millisecond

// guardAudit keeps the open guards of the latest table, because finding them compares all routes. That can take seconds,
// so it happens in a goroutine, which audits one table and ends. At most one runs at a time.
type guardAudit struct {
	mu      sync.Mutex
	digest  string // the table that found describes
	found   []doctor.OpenGuard
	running chan struct{} // closed when the current audit ends; nil between audits
}

// openGuards returns the first guards of a table that do not hold. If the audit takes too long, it returns the result for
// an earlier table, and isStale is true.
func (a *guardAudit) openGuards(table *routetable.Table) (found []doctor.OpenGuard, isStale bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	deadline := time.Now().Add(auditWait)
	for a.digest != table.Digest() {
		if a.running == nil {
			a.running = make(chan struct{})
			go a.run(table)
		}
		running, left := a.running, time.Until(deadline)
		if left <= 0 {
			return a.found, true
		}
		a.mu.Unlock()
		select {
		case <-running:
		case <-time.After(left):
		}
		a.mu.Lock()
	}
	return a.found, false
}

func (a *guardAudit) run(table *routetable.Table) {
	found := findOpenGuards(table)
	a.mu.Lock()
	defer a.mu.Unlock()
	a.digest = table.Digest()
	a.found = found
	close(a.running)
	a.running = nil
}

func findOpenGuards(table *routetable.Table) (found []doctor.OpenGuard) {
	count := map[bool]int{} // so that the routes of controllers do not crowd out the other routes
	for _, p := range table.AllOpenGuards() {
		route := table.CompiledRoute(routetable.ParseID(p.Object).Name)
		isGenerated := route.Program() != ""
		if count[isGenerated]++; count[isGenerated] <= maxFailures {
			found = append(found, doctor.OpenGuard{
				Route:      route.Name,
				Controller: route.Program(),
				Reason:     p.Message + " [" + p.Name + "]",
			})
		}
	}
	areas := table.OpenAreas()
	for _, p := range areas[:min(len(areas), maxFailures)] {
		found = append(found, doctor.OpenGuard{Route: p.Object, Reason: p.Message + " [" + p.Name + "]"})
	}
	return found
}
