package meshroutes

// Startup is the start of a node, which may not have the data of its mesh yet.
type Startup interface {
	// Found lets an empty node found a mesh, because a person has applied routes at it.
	Found()
}

// During returns the Routes of a node that starts with s.
func (m Routes) During(s Startup) Routes {
	m.startup = s
	return m
}
