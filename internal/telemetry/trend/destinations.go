package trend

// timelines has the requests of all routes, by name.
type timelines map[string]*timeline

// mostRejecting returns the route whose rejected requests have risen most between a slot and the current slot. The
// result is empty unless that rise is above the rise of the requests without a route.
func (all timelines) mostRejecting(routes []string, since, current int) (found string) {
	slots := min(current-since+1, minute)
	riseOf := func(route string) uint64 {
		line := all.of(route)
		return line.between(since, since+slots).without(line.between(since-slots, since))[Rejected]
	}
	largest := riseOf("")
	for _, route := range routes {
		if rise := riseOf(route); rise > largest {
			found = route
			largest = rise
		}
	}
	return found
}

// of returns the requests of a route, which may have had none.
func (all timelines) of(route string) *timeline {
	if line := all[route]; line != nil {
		return line
	}
	return new(timeline)
}
