package guard

import (
	"bytes"
	"regexp"
	"regexp/syntax"
	"slices"
	"strings"
	"unicode"

	"github.com/meshgw/meshgw/routetable/match"
)

// A reading is a path that a server may serve in place of the path sent. It is the beginning of that path, and perhaps
// a slash.
type reading[R any] struct {
	route    *Route[R] // the restricted route of the path
	length   int
	hasSlash bool

	skipsFrontController bool // the reading is the beginning of the path without its front controller
}

// of returns the reading in the case of the path sent.
func (x reading[R]) of(sent []byte) []byte {
	if x.skipsFrontController {
		sent = appendWithoutFrontController(nil, sent, match.AppendFolded(nil, sent))
	}
	path := slices.Clone(sent[:x.length])
	if x.hasSlash {
		path = append(path, '/')
	}
	return path
}

// hiddenByEnding returns the reading that a request of own misses only by the end of its path, or by that and its case.
// The route of the result is nil if there is no such reading. It does not allocate.
func (t *Table[R]) hiddenByEnding(r *Request, own *Route[R]) reading[R] {
	if !t.ends.mayMatter(r.Path) {
		return reading[R]{}
	}
	buffer := foldedPaths.Get().(*[]byte)
	defer foldedPaths.Put(buffer)
	*buffer = match.AppendFolded(slices.Grow((*buffer)[:0], 2*len(r.Path)+1), r.Path)
	sent := *buffer
	return t.tryEndings(sent, func(path []byte, addsSlash bool) *Route[R] {
		if hidden := t.guardOfReading(r, sent, path, addsSlash, own); hidden != nil && !own.spellsOut(sent, path) {
			return hidden
		}
		return nil
	})
}

// tryEndings returns the first reading of whole with another ending for which guardOf has a route. whole is in lower
// case, and its spare capacity is used for the readings.
func (t *Table[R]) tryEndings(whole []byte, guardOf func(path []byte, addsSlash bool) *Route[R]) reading[R] {
	for _, cut := range endings {
		path := cut(whole)
		if len(path) == 0 {
			continue
		}
		if len(path) < len(whole) && t.ends.mayEndPath(lastSegment(path)) {
			if hidden := guardOf(path, false); hidden != nil {
				return reading[R]{route: hidden, length: len(path)}
			}
		}
		if t.ends.mayPrecedeSlash(lastSegment(path)) {
			withSlash := append(append(whole[len(whole):], path...), '/')
			if hidden := guardOf(withSlash, true); hidden != nil {
				return reading[R]{route: hidden, length: len(path), hasSlash: true}
			}
		}
	}
	return reading[R]{}
}

// guardOfReading returns the route that keeps path from the content of own, and says nothing about the path sent. Both
// paths are in lower case. addsSlash says that the final slash of path is a guess.
func (t *Table[R]) guardOfReading(r *Request, sent, path []byte, addsSlash bool, own *Route[R]) *Route[R] {
	other := r.forMatch()
	other.Path = path
	hidden := t.findGuard(other, sent, addsSlash, own)
	if hidden == nil && r.Listener == "http" && (r.HTTPS || own.servesHTTPS()) {
		other.Listener = "https"
		hidden = t.findGuard(other, sent, addsSlash, own)
	}
	if hidden != nil && hidden.RewritesPath && !own.RewritesPath {
		return nil // it guards other content than the upstream has at the path sent
	}
	return hidden
}

// findGuard is guardOfReading for one listener.
func (t *Table[R]) findGuard(r *match.Request, sent []byte, addsSlash bool, own *Route[R]) *Route[R] {
	for m := range t.foldedIndex.Candidates(r) {
		if !m.Admits(r) {
			continue
		}
		switch other := t.Describe(m.Of); {
		case !own.bypasses(other):
			if !t.leavesGuardsInForce(&other.Matches[m.Order], r.Path, own) {
				return nil
			}
		case m.Fits(sent) || m.Excludes(sent):
			return nil
		case !addsSlash || other.ends.expectsSlashAfter(lastSegment(withoutSlash(r.Path))):
			return other
		}
	}
	return nil
}

// spellsOut reports whether a path or prefix of r names the path sent, or at least a part of the end that the reading
// lacks. Both paths are in lower case.
func (r *Route[R]) spellsOut(sent, reading []byte) bool {
	for i := range r.folded.Matches {
		m := &r.folded.Matches[i]
		path, _ := m.Path()
		if m.Fits(sent) && (len(path) == len(sent) || len(path) > len(bytes.TrimSuffix(reading, []byte("/")))) {
			return true
		}
	}
	return false
}

// pathEnds says how the paths of a restricted route end, in lower case. It leaves out the paths whose continuations the
// route matches too.
type pathEnds struct {
	initials  initials // of these paths
	names     []string // the last segments of its paths and prefixes
	lastBytes byteSet  // the last characters of the paths of its patterns

	// beforeSlash has the segments that the route may match only with a final slash. A pattern must name the segment,
	// because /[^/]+/.* is not meant to protect /about.
	beforeSlash []string
	// endsWithSlash says that a pattern is written with a final slash, which may then follow any segment.
	endsWithSlash bool
}

// patternWord finds the text in a pattern that may be the name of a segment.
var patternWord = regexp.MustCompile(`(?:[a-z0-9_~-]|\\\.)+`)

func endsOf[R any](folded *match.Route[R]) *pathEnds {
	e := new(pathEnds)
	for i := range folded.Matches {
		m := &folded.Matches[i]
		path, _ := m.Path()
		bare, hasSlash := strings.CutSuffix(path, "/")
		switch name := bare[strings.LastIndexByte(bare, '/')+1:]; {
		case m.HasPattern():
			e.addPattern(m.Pattern())
		case name == "":
			continue
		case hasSlash:
			e.beforeSlash = append(e.beforeSlash, name)
		default:
			e.names = append(e.names, name)
		}
		e.initials.add(m.Beginning())
	}
	return e
}

func (e *pathEnds) addPattern(pattern string) {
	for _, word := range patternWord.FindAllString(strings.ToLower(pattern), -1) {
		e.beforeSlash = append(e.beforeSlash, strings.ReplaceAll(word, `\`, ""))
	}
	if re, err := syntax.Parse(pattern, syntax.Perl); err == nil {
		e.addLastBytes(re)
	}
	e.endsWithSlash = e.endsWithSlash || strings.HasSuffix(strings.TrimRight(pattern, "$)"), "/")
}

// addLastBytes notes the characters with which a match of re can end, and reports whether a match can be empty.
func (e *pathEnds) addLastBytes(re *syntax.Regexp) (mayBeEmpty bool) {
	ranges := re.Rune
	switch re.Op {
	case syntax.OpLiteral:
		last := re.Rune[len(re.Rune)-1]
		ranges = []rune{last, last}
	case syntax.OpAnyChar, syntax.OpAnyCharNotNL:
		ranges = []rune{0, unicode.MaxASCII}
	case syntax.OpCharClass:
	case syntax.OpConcat:
		for _, sub := range slices.Backward(re.Sub) {
			if !e.addLastBytes(sub) {
				return false
			}
		}
		return true
	default:
		if isAnyText(re) {
			return false // the pattern matches every continuation too
		}
		for _, sub := range re.Sub {
			mayBeEmpty = e.addLastBytes(sub) || mayBeEmpty
		}
		return mayBeEmpty || (re.Op != syntax.OpCapture && re.Op != syntax.OpAlternate && re.Op != syntax.OpPlus)
	}
	for bounds := range slices.Chunk(ranges, 2) {
		for c := bounds[0]; c <= min(bounds[1], unicode.MaxASCII); c++ {
			e.lastBytes.insert(byte(unicode.ToLower(c)))
		}
	}
	return false
}

func isAnyText(re *syntax.Regexp) bool {
	isRepeated := re.Op == syntax.OpStar || re.Op == syntax.OpPlus
	return isRepeated && (re.Sub[0].Op == syntax.OpAnyChar || re.Sub[0].Op == syntax.OpAnyCharNotNL)
}

func (e *pathEnds) expectsSlashAfter(name []byte) bool {
	return e.endsWithSlash || slices.ContainsFunc(e.beforeSlash, func(word string) bool { return word == string(name) })
}

// tableEnds joins the pathEnds of all routes, to decide which readings are worth a lookup.
type tableEnds struct {
	initials           initials
	names, beforeSlash map[string]bool
	lastBytes          byteSet
	endsWithSlash      bool
	hasScripts         bool
}

func (t *tableEnds) add(e *pathEnds) {
	if t.names == nil {
		t.names = map[string]bool{}
		t.beforeSlash = map[string]bool{}
	}
	for _, name := range e.names {
		t.names[name] = true
		t.hasScripts = t.hasScripts || strings.HasSuffix(name, scriptSuffix)
	}
	for _, name := range e.beforeSlash {
		t.beforeSlash[name] = true
	}
	t.initials.join(e.initials.byteSet)
	t.lastBytes.join(e.lastBytes)
	t.endsWithSlash = t.endsWithSlash || e.endsWithSlash
	t.hasScripts = t.hasScripts || e.lastBytes.has(scriptSuffix[len(scriptSuffix)-1])
}

// mayMatter is a quick test of a path in any case.
func (t *tableEnds) mayMatter(path []byte) bool {
	if !t.initials.admits(path) {
		return false
	}
	name := lastSegment(path)
	if len(name) == 0 || bytes.IndexByte(name, '.') >= 0 || (t.hasScripts && bytes.IndexByte(path, '.') >= 0) {
		return true
	}
	if len(t.beforeSlash) == 0 && !t.endsWithSlash {
		return false
	}
	return t.mayPrecedeSlash(name) || match.HasCapitals(name)
}

func (t *tableEnds) mayEndPath(name []byte) bool {
	return t.lastBytes.has(name[len(name)-1]) || t.names[string(name)]
}

func (t *tableEnds) mayPrecedeSlash(name []byte) bool {
	return t.endsWithSlash || t.beforeSlash[string(name)]
}
