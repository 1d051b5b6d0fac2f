package guard

import (
	"bytes"
	"sync"

	"github.com/meshgw/meshgw/routetable/match"
)

// Guards and limits cover these spellings of a path, and their combinations:
//
//	/admin;x, /admin%0A   parameters and a final line break   parameters.go
//	/ADMIN                case                                case.go
//	/admin/, /admin.json  the list endings, below             ending.go
//	/index.php/admin      the front controller of PHP         frontcontroller.go
//
// A spelling matters if the request's own route bypasses the route of the other reading: see Route.bypasses. The request
// is then handed over to that route, or rejected. Package envoy of meshgw-xds must send each spelling to the nodes.

// endings lists the ends of a path that servers ignore. Each function returns a path in lower case without that end, or
// nil if the path has no such end. The result is also tried with a final slash.
var endings = [...]func(path []byte) []byte{
	withoutSlash,
	withoutSuffix, // Rails and Django REST framework serve /users.json as /users
	func(path []byte) []byte { return withoutSuffix(withoutSuffix(path)) }, // a precompressed page has two
	upToScript,
}

func withoutSlash(path []byte) []byte { return bytes.TrimRight(path, "/") }

func withoutSuffix(path []byte) []byte {
	path = withoutSlash(path)
	name := lastSegment(path)
	dot := bytes.LastIndexByte(name, '.')
	if dot <= 0 {
		return nil
	}
	return path[:len(path)-len(name)+dot]
}

// upToScript returns the script that PHP runs for a path such as /setup.php/x.
func upToScript(path []byte) []byte {
	at := bytes.Index(path, []byte(scriptSuffix+"/"))
	if at < 0 {
		return nil
	}
	return path[:at+len(scriptSuffix)]
}

const scriptSuffix = ".php"

func lastSegment(path []byte) []byte { return path[bytes.LastIndexByte(path, '/')+1:] }

// Request has the fields of routetable.Request, which describes them.
type Request struct {
	Listener string
	Method   []byte
	Host     []byte
	Path     []byte
	Fields   match.Fields
	SentPath []byte
	HTTPS    bool
}

func (r *Request) forMatch() *match.Request {
	return &match.Request{Listener: r.Listener, Method: r.Method, Host: r.Host, Path: r.Path, Fields: r.Fields}
}

// IsPlain is a quick test which rules out that Respell has a result for a request of the route with this Index.
func (t *Table[R]) IsPlain(index int, path []byte) bool {
	return t.checks[index] == checkNoPaths || !t.initials.admits(path)
}

// HidesGuard reports whether Respell has a result. It does not allocate for a path without a front controller.
func (t *Table[R]) HidesGuard(r *Request, own *Route[R]) bool {
	if t.IsPlain(own.Index, r.Path) {
		return false
	}
	hidden, _ := t.hiddenByCase(r, own)
	return hidden != nil || t.hiddenByEnding(r, own).route != nil || t.hiddenByFrontController(r, own).route != nil
}

// Respell returns the restricted path that a request of the route own gets past by its spelling. That is the
// path as the restricted route spells it, or the path of r if it differs from a pattern by case. If there is no such
// path, Respell returns nil, and does not allocate.
//
// If canHandOver is true, the route of the returned path can serve the request without skipping a guard of own. All other
// requests with such a path must be rejected.
func (t *Table[R]) Respell(r *Request, own *Route[R]) (path []byte, canHandOver bool) {
	if hidden, isOnListener := t.hiddenByCase(r, own); hidden != nil {
		if path = hidden.Respell(r.Path); path == nil {
			return r.Path, false
		}
		return path, isOnListener && t.canHandOver(r, path, own, t.Describe(hidden.Of))
	}
	hidden := t.hiddenByEnding(r, own)
	if hidden.route == nil {
		hidden = t.hiddenByFrontController(r, own)
	}
	if hidden.route == nil {
		return nil, false
	}
	path = hidden.of(r.Path)
	return path, t.canHandOver(r, path, own, hidden.route) && !escapesLimit(own, hidden.route, path)
}

// canHandOver reports whether other would serve r under another path, without skipping a guard of own.
func (t *Table[R]) canHandOver(r *Request, path []byte, own, other *Route[R]) bool {
	respelled := *r
	respelled.Path = path
	return t.Find(respelled) == other.Of && other.forwardsPath() && !other.LacksGuardOf(own)
}

// escapesLimit reports whether own limits a request only because of its spelling, and other lacks that limit. path is the
// reading under which other would get the request.
func escapesLimit[R any](own, other *Route[R], path []byte) bool {
	return other.skipsLimitOf(own) && !own.MatchesAsWritten(path)
}

// foldedPaths has the buffers for paths in lower case.
var foldedPaths = sync.Pool{New: func() any { return new([]byte) }}
