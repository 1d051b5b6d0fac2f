package dataplane

// AwakeUpstreams lets the external tests see which upstreams get periodic work.
func (s *Server) AwakeUpstreams() (names []string) {
	for _, u := range s.regions.Awake(s.table.Load()) {
		names = append(names, u.Name)
	}
	return names
}

// DrainRegions lets the external tests drain regions, as a feature does.
func (s *Server) DrainRegions(isDrained func(region, upstream string) bool) {
	s.regions.AvoidRegions(isDrained)
}
