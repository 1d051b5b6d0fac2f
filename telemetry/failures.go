package telemetry

// Failures returns how many requests of each route have failed so far. Like Trends, it leaves out requests that are
// Rejected or Excused, but it includes those OnTrial. It omits the routes that have had no requests.
func (t *Traffic) Failures() map[string]uint64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	failures := map[string]uint64{}
	for route, s := range t.all {
		if all := s.slots.Load(); all != nil {
			failures[route] = s.failures + all[t.slot.Load()].judged.failures()
		}
	}
	return failures
}
