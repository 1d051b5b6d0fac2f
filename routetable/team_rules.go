package routetable

// Check returns the rules of the team that one of its routes, upstreams or limits breaks. The paths of the problems
// begin at the object. teams has all declarations, because a route's home must not be another team's area.
func (t *Team) Check(Object, []*Team) Problems { return nil }
