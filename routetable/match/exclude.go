package match

import "slices"

// Exclude makes m reject the paths that excluded matches. Only the path of excluded counts.
func (m *Match[R]) Exclude(excluded *Match[R]) {
	if m.Further == nil {
		m.Further = &Conditions{}
	}
	m.Further.excluded = append(m.Further.excluded, excluded.paths)
}

// exclusions returns the paths that c rejects. c may be nil.
func (c *Conditions) exclusions() []paths {
	if c == nil {
		return nil
	}
	return c.excluded
}

// excludes reports whether c rejects a path.
func (c *Conditions) excludes(path []byte) bool {
	for i := range c.excluded {
		if c.excluded[i].includesBytes(path) {
			return true
		}
	}
	return false
}

// acceptsPath reports whether m matches a path and does not exclude it.
func (m *Match[R]) acceptsPath(path string) bool {
	return m.includes(path) &&
		!slices.ContainsFunc(m.Further.exclusions(), func(p paths) bool { return p.includes(path) })
}

// excludesAllOf reports whether one exclusion of m covers every path of o. It may say no although one does.
func (m *Match[R]) excludesAllOf(o *Match[R]) bool {
	return slices.ContainsFunc(m.Further.exclusions(), func(p paths) bool { return p.contains(&o.paths) })
}
