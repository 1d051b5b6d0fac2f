package routetable

import (
	"slices"

	"github.com/meshgw/meshgw/routetable/check"
)

// statusEdit is a compiled block of by_status. Its edit includes the changes that all responses get.
type statusEdit struct {
	statuses []statusRange
	edit     *HeaderEdit
}

type statusRange struct{ low, high int }

// ForStatus returns all changes to the headers of a response with this status. e may be nil.
func (e *HeaderEdit) ForStatus(status int) *HeaderEdit {
	if e == nil {
		return nil
	}
	for _, block := range e.byStatus {
		if slices.ContainsFunc(
			block.statuses,
			func(r statusRange) bool { return r.low <= status && status <= r.high },
		) {
			return block.edit
		}
	}
	return e
}

// compileResponseHeaders compiles a route's response_headers together with those of a split's destination. Both may be
// nil. The route's conditional changes come last.
func compileResponseHeaders(route, destination *HeaderOps) *HeaderEdit {
	always := compileHeaderOps(route).then(compileHeaderOps(destination))
	if route == nil {
		return always
	}
	always.SetIfAbsent = parseValues(sortedFields(route.SetIfAbsent))
	for i := range route.ByStatus {
		block := statusEdit{edit: always.then(compileHeaderOps(route.ByStatus[i].ops()))}
		block.edit.SetIfAbsent = always.SetIfAbsent
		for _, text := range route.ByStatus[i].Statuses {
			low, high, _ := check.Statuses(text)
			block.statuses = append(block.statuses, statusRange{low, high})
		}
		always.byStatus = append(always.byStatus, block)
	}
	return always
}

// ops returns the changes of the block. The result shares its maps with the block.
func (s *StatusHeaders) ops() *HeaderOps { return &HeaderOps{Set: s.Set, Add: s.Add, Remove: s.Remove} }
