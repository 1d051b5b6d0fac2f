package telemetry

// Failures returns how many requests of each route have failed so far. Like Trends, it leaves out requests that are
// Rejected or Excused, but it includes those OnTrial. It omits the routes that have had no requests.
func (t *Traffic) Failures() map[string]uint64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	failures := map[string]uint64{}
	for route, s := range t.all {
		if s.slots.Load() != nil {
			failures[route] = s.failures.Load()
		}
	}
	return failures
}

// countFailure adds a failed request to the result of Failures, if it belongs there.
func (s *Series) countFailure(r *Request) {
	if !r.Excused && (r.OnTrial || !r.Rejected) {
		s.failures.Add(1)
	}
}
