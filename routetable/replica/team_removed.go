package replica

// RemovedTeams returns the number of objects of each team that has objects but no declaration.
func (s *Store) RemovedTeams() map[string]int {
	st := s.currentState()
	counts := map[string]int{}
	for _, e := range st.entries {
		if team := teamOfSource(e.source); team != "" && !e.deleted() {
			counts[team]++
		}
	}
	for team := range counts {
		if st.team(team) != nil {
			delete(counts, team)
		}
	}
	return counts
}
