package cache

import (
	"regexp"
	"strings"

	"github.com/cespare/xxhash/v2"

	"github.com/meshgw/meshgw/routetable/canonical"
)

// url is the URL of a response as clients know it, without scheme and port. All spellings of a URL have the same
// value. Their responses are stored separately, but are removed together.
type url struct {
	host   string // canonical; in a purge, the empty string means every host
	target string // the path, with the query if there is one
}

// newURL takes a canonical host, a canonical path, and a query as it was received.
func newURL(host, path, query []byte) url {
	target := appendRespelled(make([]byte, 0, len(path)+1+len(query)), path, false)
	if len(query) > 0 {
		target = appendRespelled(append(target, '?'), query, true)
	}
	return url{string(host), string(target)}
}

// parseSelector parses a URL or a prefix in a purge.
func parseSelector(text string) (host, path, query []byte) {
	text, queryText, _ := strings.Cut(text, "?")
	slash := max(0, strings.IndexByte(text, '/'))
	return []byte(text[:slash]), []byte(text[slash:]), []byte(queryText)
}

// pathParameter finds the parameters of a segment in a result of selectorPath. An escaped semicolon is part of a name.
var pathParameter = regexp.MustCompile(`;[^/]*`)

// withBarePaths adds the form without path parameters for each URL or prefix that has some. The response to
// /search;q=shoes has the URL /search if the request was handed over to the route of that path.
func withBarePaths(selectors ...string) (all []string) {
	for _, text := range selectors {
		all = append(all, text)
		host, path, _ := parseSelector(text)
		if pathParameter.Match(path) {
			bare := selectorPath(pathParameter.ReplaceAll(path, nil))
			all = append(all, string(host)+string(bare)+text[len(host)+len(path):])
		}
	}
	return all
}

// selectorPath returns the path for a purge from a valid canonical.Target.Sent. Unlike the canonical path, it keeps an
// escaped reserved character such as %40.
func selectorPath(sent []byte) (path []byte) {
	for i := 0; i < len(sent); i++ {
		c, isEscaped := unescapeAt(sent, i)
		if isEscaped {
			i += 2
		}
		switch {
		case isUnreserved(c):
			path = append(path, c)
		case isEscaped, !needsNoEscape(c):
			path = appendEscaped(path, c)
		case c != '/' || i == 0 || sent[i-1] != '/':
			path = append(path, c)
		}
	}
	return path
}

// appendRespelled appends a path or a query in which each character has one spelling. An escaped delimiter stays
// escaped, because it makes another URL. In a query, a plus sign may mean a space, so both have the same spelling.
func appendRespelled(b, text []byte, isQuery bool) []byte {
	delimiter := byte('/')
	if isQuery {
		delimiter = '&'
	}
	for i := 0; i < len(text); i++ {
		c, isEscaped := unescapeAt(text, i)
		if isEscaped {
			i += 2
		}
		switch {
		case isQuery && c == ' ':
			b = append(b, '+')
		case isEscaped && c == delimiter, !needsNoEscape(c):
			b = appendEscaped(b, c)
		default:
			b = append(b, c)
		}
	}
	return b
}

// unescapeAt returns the byte that begins at index i. A percent sign that begins no valid escape is an ordinary byte.
func unescapeAt(text []byte, i int) (c byte, isEscaped bool) {
	if text[i] != '%' ||
		i+2 >= len(text) ||
		canonical.Unhex(text[i+1]) < 0 ||
		canonical.Unhex(text[i+2]) < 0 {
		return text[i], false
	}
	return byte(canonical.Unhex(text[i+1])<<4 | canonical.Unhex(text[i+2])), true
}

func appendEscaped(b []byte, c byte) []byte {
	const hex = "0123456789ABCDEF"
	return append(b, '%', hex[c>>4], hex[c&15])
}

func isUnreserved(c byte) bool {
	return canonical.IsLetterOrDigit(c) || strings.IndexByte("-._~", c) >= 0
}

// needsNoEscape reports whether c may appear in a path as it is (RFC 3986, section 3.3).
func needsNoEscape(c byte) bool {
	return isUnreserved(c) || strings.IndexByte("/!$&'()*+,;=:@", c) >= 0
}

// address is the hash of a url. A collision only invalidates one response too many.
type address uint64

func (u url) address() address { return address(xxhash.Sum64String(u.host + u.target)) }
