package match

import "slices"

// maxScanned is the length up to which trying each match of a list costs no more than a lookup by header.
const maxScanned = 8

// headerIndex files a long list of matches under the header values that they ask for, as when each customer has a
// route of its own. It holds ascending positions of matches, and only narrows the search: the caller still tests
// all conditions of a match.
type headerIndex struct {
	headers []headerValues
	rest    []int // the matches that ask for no fixed value
}

// headerValues has the matches that are filed under one header, by the foldedHash of their values.
type headerValues struct {
	name      string
	positions map[uint64][]int
}

// newHeaderIndex indexes the given positions of matches. Each match is filed under the one of its headers that has the
// most different values, so that a header which all matches share does not keep them in one list.
func newHeaderIndex[R any](matches []*Match[R], positions []int) *headerIndex {
	variety := countValues(matches, positions)
	x := new(headerIndex)
	for _, i := range positions {
		var best *Value
		for v := range matches[i].Further.fixedHeaders {
			if best == nil || variety[v.Name] > variety[best.Name] {
				best = v
			}
		}
		if best == nil {
			x.rest = append(x.rest, i)
		} else {
			x.add(best, i)
		}
	}
	return x
}

// countValues returns how many different values the matches ask for, by the name of the header.
func countValues[R any](matches []*Match[R], positions []int) map[string]int {
	counts := map[string]int{}
	seen := map[[2]string]bool{}
	for _, i := range positions {
		for v := range matches[i].Further.fixedHeaders {
			if pair := [2]string{v.Name, v.Value}; !seen[pair] {
				seen[pair] = true
				counts[v.Name]++
			}
		}
	}
	return counts
}

// fixedHeaders yields the conditions on headers that have no pattern. c may be nil.
func (c *Conditions) fixedHeaders(yield func(*Value) bool) {
	if c == nil {
		return
	}
	for i := range c.Headers {
		if c.Headers[i].Regex == nil && !yield(&c.Headers[i]) {
			return
		}
	}
}

func (x *headerIndex) add(v *Value, position int) {
	i := slices.IndexFunc(x.headers, func(h headerValues) bool { return h.name == v.Name })
	if i < 0 {
		i = len(x.headers)
		x.headers = append(x.headers, headerValues{v.Name, map[uint64][]int{}})
	}
	key := foldedHash(v.Value)
	x.headers[i].positions[key] = append(x.headers[i].positions[key], position)
}

// appendLists appends the positions of the matches that may hold for a request, as lists for takeLowest.
func (x *headerIndex) appendLists(lists [][]int, fields Fields) [][]int {
	lists = append(lists, x.rest)
	if fields == nil {
		return lists
	}
	for _, h := range x.headers {
		if value, ok := fields.Header(h.name); ok {
			lists = append(lists, h.positions[foldedHash(value)])
		}
	}
	return lists
}

// foldedHash is the FNV-1a hash of a value in lower case, so one key serves conditions with and without IgnoreCase.
func foldedHash[T string | []byte](value T) uint64 {
	const offset, prime = 14695981039346656037, 1099511628211
	sum := uint64(offset)
	for i := range len(value) {
		sum = (sum ^ uint64(lowerASCII(value[i]))) * prime
	}
	return sum
}

// indexList gives a sorted list of matches for one path or prefix a headerIndex, if the list is long.
func (h *host[R]) indexList(list []*Match[R]) {
	if len(list) <= maxScanned {
		return
	}
	positions := make([]int, len(list))
	for i := range positions {
		positions[i] = i
	}
	h.indexPositions(list, positions)
}

// indexPositions is like indexList for the matches at some positions.
func (h *host[R]) indexPositions(matches []*Match[R], positions []int) {
	if len(positions) <= maxScanned {
		return
	}
	if h.byHeader == nil {
		h.byHeader = map[*Match[R]]*headerIndex{}
	}
	h.byHeader[matches[positions[0]]] = newHeaderIndex(matches, positions)
}

// findByHeader returns the first match of a long list that holds for r, or nil.
func (h *host[R]) findByHeader(list []*Match[R], r *Request) *Match[R] {
	var room [usualLists][]int
	lists := h.byHeader[list[0]].appendLists(room[:0], r.Fields)
	for i := takeLowest(lists); i >= 0; i = takeLowest(lists) {
		if list[i].Further.admit(r) {
			return list[i]
		}
	}
	return nil
}

// narrow replaces each long list of patterns with the parts of it that may hold for a request.
func (h *host[R]) narrow(lists [][]int, fields Fields) [][]int {
	for i, list := range lists {
		if len(list) > maxScanned {
			lists[i] = nil
			lists = h.byHeader[h.regex[list[0]]].appendLists(lists, fields)
		}
	}
	return lists
}
