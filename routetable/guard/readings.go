package guard

import (
	"bytes"
	"slices"

	"github.com/meshgw/meshgw/routetable/canonical"
	"github.com/meshgw/meshgw/routetable/match"
)

// A prefix can claim all spellings of its paths without knowing any route. The area of a team does that.

// HasOtherReadings is a quick test which rules out that EachReading visits anything but the path itself.
func HasOtherReadings(path []byte) bool {
	for _, c := range path {
		if c == '.' || c == ';' || c == '%' || c-'A' <= 'Z'-'A' {
			return true
		}
	}
	return false
}

// BarePath returns a canonical path as a server reads it that decodes slashes, and ignores parameters and a final line
// break. If the path has none of these, it returns the path itself.
func BarePath(path []byte) []byte {
	hasEscapes := canonical.HasEscapedSlash(path)
	if !hasEscapes && bytes.IndexByte(path, ';') < 0 {
		return bytes.TrimSuffix(path, []byte("%0A"))
	}
	bare := bytes.TrimSuffix(path, []byte("%0A"))
	if hasEscapes {
		bare = bytes.ReplaceAll(bare, []byte(canonical.EscapedSlash), []byte("/"))
		bare = bytes.ReplaceAll(bare, []byte("%5C"), []byte("/"))
	}
	bare = WithoutParameters(bare)
	if resolved, err := canonical.AppendPath(nil, bare); err == nil {
		return resolved
	}
	return bare
}

// EachReading visits the paths that a server may serve for a canonical path, in lower case. A reading that only lacks an
// ending is left out if it is longer than longestPrefix. visit must not keep its argument.
func EachReading(path []byte, longestPrefix int, visit func(reading []byte)) {
	buffer := foldedPaths.Get().(*[]byte)
	defer foldedPaths.Put(buffer)
	*buffer = slices.Grow((*buffer)[:0], 2*len(path)+1)
	visitSpellings(match.AppendFolded(*buffer, path), longestPrefix, visit)
	if bare := BarePath(path); !bytes.Equal(bare, path) {
		visitSpellings(match.AppendFolded(*buffer, bare), longestPrefix, visit)
	}
	// Servlet containers remove the parameters before they decode slashes.
	if bytes.IndexByte(path, ';') >= 0 && canonical.HasEscapedSlash(path) {
		visitSpellings(match.AppendFolded(*buffer, BarePath(WithoutParameters(path))), longestPrefix, visit)
	}
}

// visitSpellings is EachReading for the front controller and the endings. It uses the spare capacity of folded.
func visitSpellings(folded []byte, longestPrefix int, visit func([]byte)) {
	for _, path := range [...][]byte{folded, appendWithoutFrontController(folded[len(folded):], folded, folded)} {
		if path == nil {
			continue
		}
		visit(path)
		// Any number of suffixes is cut, because a dot that the client has escaped does not count as one.
		for path = withoutSuffix(path); path != nil; path = withoutSuffix(path) {
			if len(path) <= longestPrefix {
				visit(path)
			} else if bytes.IndexByte(path[longestPrefix:], '/') >= 0 {
				break
			} else {
				path = path[:longestPrefix+1]
			}
		}
	}
}
