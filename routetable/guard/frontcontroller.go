package guard

import (
	"bytes"
	"slices"

	"github.com/meshgw/meshgw/routetable/match"
)

// FrontController is the script that gets all requests of a PHP framework. Symfony, Laravel and Slim remove it from a
// path, so they serve /index.php/admin as /admin. Symfony and Slim do the same for /index.phpadmin.
const FrontController = "/index.php"

// hiddenByFrontController returns the reading that a request of own misses by the front controller in its path, and
// perhaps by its case and its ending. The route of the result is nil if there is no such reading.
func (t *Table[R]) hiddenByFrontController(r *Request, own *Route[R]) reading[R] {
	if bytes.IndexByte(r.Path, '.') < 0 {
		return reading[R]{}
	}
	buffer := foldedPaths.Get().(*[]byte)
	defer foldedPaths.Put(buffer)
	*buffer = match.AppendFolded(slices.Grow((*buffer)[:0], 3*len(r.Path)+1), r.Path)
	sent := *buffer
	path := appendWithoutFrontController(sent[len(sent):], sent, sent)
	if path == nil {
		return reading[R]{}
	}
	guardOf := func(candidate []byte, addsSlash bool) *Route[R] {
		return t.guardOfReading(r, sent, candidate, addsSlash, own)
	}
	hidden := reading[R]{route: guardOf(path, false), length: len(path)}
	if hidden.route == nil {
		hidden = t.tryEndings(path, guardOf)
	}
	if hidden.route == nil || own.namesWithFrontController(sent, hidden.route) {
		return reading[R]{}
	}
	hidden.skipsFrontController = true
	return hidden
}

// appendWithoutFrontController appends path without its first front controller to dst, or returns nil if it has none.
// folded is path in lower case.
func appendWithoutFrontController(dst, path, folded []byte) []byte {
	at := bytes.Index(folded, []byte(FrontController))
	if at < 0 {
		return nil
	}
	dst = append(dst, path[:at+1]...)
	return append(dst, bytes.TrimPrefix(path[at+len(FrontController):], []byte("/"))...)
}

// namesWithFrontController reports whether a path or prefix of r that matches sent is a spelling of a path of other.
// The prefix /index.php/admin is one for /admin, but the prefix /index.php is not. sent is in lower case.
func (r *Route[R]) namesWithFrontController(sent []byte, other *Route[R]) bool {
	for i := range r.folded.Matches {
		m := &r.folded.Matches[i]
		if !m.Fits(sent) {
			continue
		}
		path, _ := m.Path()
		if len(path) == len(sent) {
			return true
		}
		named := sent[:len(path)]
		bare := appendWithoutFrontController(nil, named, named)
		for j := range other.folded.Matches {
			if bare != nil && other.folded.Matches[j].Fits(bare) {
				return true
			}
		}
	}
	return false
}
