package books

import "slices"

// tenantNames has the names of the tenants in one month. They are sorted only when a list needs them.
type tenantNames struct {
	sorted []string
	added  []string
}

// add adds a name that is new.
func (n *tenantNames) add(name string) { n.added = append(n.added, name) }

// after returns the sorted names that come after a name. The result is valid until the next call.
func (n *tenantNames) after(name string) []string {
	n.sortAdded()
	i, isFound := slices.BinarySearch(n.sorted, name)
	if isFound {
		i++
	}
	return n.sorted[i:]
}

// sortAdded merges the added names into the sorted names, from the back. Each name moves once.
func (n *tenantNames) sortAdded() {
	slices.Sort(n.added)
	end := len(n.sorted)
	n.sorted = append(n.sorted, n.added...)
	for i, name := range slices.Backward(n.added) {
		at, _ := slices.BinarySearch(n.sorted[:end], name)
		copy(n.sorted[at+i+1:], n.sorted[at:end])
		n.sorted[at+i] = name
		end = at
	}
	n.added = nil
}
