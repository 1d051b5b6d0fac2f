package gather

import (
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Vary returns the Vary header for the gathered response, which names every header that a part names.
// It is empty if no part has a Vary header.
func Vary(all []Response) string {
	var names []string
	seen := map[string]bool{}
	for i := range all {
		for _, name := range members(all[i].Header, "Vary") {
			if name == "*" {
				return "*"
			}
			if key := strings.ToLower(name); !seen[key] {
				seen[key], names = true, append(names, name)
			}
		}
	}
	return strings.Join(names, ", ")
}

// CacheControl returns the Cache-Control header for the gathered response, which allows only what every
// part allows (RFC 9111). It is empty if no part says anything about caching. authorized says that the
// request has an Authorization header.
func CacheControl(all []Response, authorized bool, now time.Time) string {
	strictest := policyOf(&all[0], authorized, now)
	for i := range all[1:] {
		strictest.restrict(policyOf(&all[i+1], authorized, now))
	}
	return strictest.String()
}

// policy is what caches may do with a response.
type policy struct {
	noStore, noCache, private, noTransform bool
	mustRevalidate, proxyRevalidate        bool
	public                                 bool

	// ownerOnly means that a shared cache must not store the response, because the request had an
	// Authorization header and the response does not allow it (RFC 9111, section 3.5).
	ownerOnly bool

	hasLifetime        bool
	fresh, sharedFresh int64 // remaining seconds in private and in shared caches; zero without a lifetime
}

// isCacheableByDefault reports whether caches may store a response without an explicit lifetime (RFC 9110, section 15.1).
func isCacheableByDefault(status int) bool {
	return slices.Contains([]int{200, 203, 204, 206, 300, 301, 308, 404, 405, 410, 414, 501}, status)
}

func policyOf(r *Response, authorized bool, now time.Time) policy {
	d := directivesOf(r.Header, "Cache-Control")
	p := policy{
		noStore: d.has("no-store"), noCache: d.has("no-cache") || directivesOf(r.Header, "Pragma").has("no-cache"),
		private: d.has("private"), public: d.has("public"), noTransform: d.has("no-transform"),
		mustRevalidate: d.has("must-revalidate"), proxyRevalidate: d.has("proxy-revalidate") || d.has("s-maxage"),
	}
	p.ownerOnly = authorized && !p.public && !p.mustRevalidate && !d.has("s-maxage")
	p.setLifetime(r.Header, d, now)
	for _, name := range [...]string{"CDN-Cache-Control", "Surrogate-Control"} { // for shared caches only
		cdn := directivesOf(r.Header, name)
		p.private = p.private || cdn.has("no-store") || cdn.has("no-cache") || cdn.has("private")
		if limit, ok := cdn["max-age"]; ok {
			p.sharedFresh, p.hasLifetime = min(p.sharedFresh, limit), true
		}
	}
	p.private = p.private || r.Header.Get("Set-Cookie") != "" // shared caches usually don't store such a response
	// The status 200 of the gathered response must not make a failure cacheable.
	p.noStore = p.noStore || !p.hasLifetime && !isCacheableByDefault(r.Status)
	return p
}

// setLifetime sets how long the response stays fresh from now on.
func (p *policy) setLifetime(h http.Header, d directives, now time.Time) {
	if p.fresh, p.hasLifetime = d["max-age"]; !p.hasLifetime && h["Expires"] != nil {
		p.hasLifetime = true
		if date, err := http.ParseTime(h.Get("Date")); err == nil {
			now = date
		}
		if expires, err := http.ParseTime(h.Get("Expires")); err == nil { // an invalid date is in the past
			p.fresh = int64(expires.Sub(now) / time.Second)
		}
	}
	p.sharedFresh = p.fresh
	if shared, ok := d["s-maxage"]; ok {
		p.sharedFresh, p.hasLifetime = shared, true
	}
	age := seconds(h.Get("Age"))
	p.fresh, p.sharedFresh = max(0, p.fresh-age), max(0, p.sharedFresh-age)
}

// restrict removes from p what other does not allow.
func (p *policy) restrict(other policy) {
	p.noStore = p.noStore || other.noStore
	p.noCache = p.noCache || other.noCache
	p.private = p.private || other.private
	p.noTransform = p.noTransform || other.noTransform
	p.mustRevalidate = p.mustRevalidate || other.mustRevalidate
	p.proxyRevalidate = p.proxyRevalidate || other.proxyRevalidate
	p.ownerOnly = p.ownerOnly || other.ownerOnly
	p.public = p.public && other.public
	p.hasLifetime = p.hasLifetime || other.hasLifetime
	p.fresh, p.sharedFresh = min(p.fresh, other.fresh), min(p.sharedFresh, other.sharedFresh)
}

// String returns the policy as the value of Cache-Control.
func (p *policy) String() string {
	var all []string
	add := func(applies bool, directive string) {
		if applies {
			all = append(all, directive)
		}
	}
	// With a lifetime or must-revalidate of another part, a shared cache might store a part that is ownerOnly.
	private := p.private || p.ownerOnly && (p.hasLifetime || p.mustRevalidate)
	add(private, "private")
	add(p.noStore, "no-store")
	if !p.noStore {
		add(p.public && !private, "public")
		add(p.noCache, "no-cache")
		add(p.hasLifetime, "max-age="+strconv.FormatInt(p.fresh, 10))
		add(p.sharedFresh != p.fresh && !private, "s-maxage="+strconv.FormatInt(p.sharedFresh, 10))
		add(p.mustRevalidate, "must-revalidate")
		add(p.proxyRevalidate && !p.mustRevalidate && !private, "proxy-revalidate")
	}
	add(p.noTransform, "no-transform")
	return strings.Join(all, ", ")
}

// directives are the directives of a header such as Cache-Control, with their arguments as seconds. A directive
// that is limited to some fields, such as private="x-user", counts for the whole response.
type directives map[string]int64

func (d directives) has(name string) bool {
	_, found := d[name]
	return found
}

func directivesOf(h http.Header, header string) directives {
	d := directives{}
	for _, member := range members(h, header) {
		name, argument, _ := strings.Cut(member, "=")
		name = strings.ToLower(strings.TrimSpace(name))
		if n := seconds(argument); !d.has(name) || n < d[name] {
			d[name] = n
		}
	}
	return d
}

// seconds parses a number of seconds. A malformed number is zero, and a very large one is 2^31-1.
func seconds(text string) int64 {
	n, _ := strconv.ParseInt(strings.Trim(text, `" `), 10, 32)
	return max(0, n)
}

// members returns the members of the comma-separated lists in all headers called name.
func members(h http.Header, name string) (all []string) {
	for _, value := range h.Values(name) {
		for member := range strings.SplitSeq(value, ",") {
			if member = strings.TrimSpace(member); member != "" {
				all = append(all, member)
			}
		}
	}
	return all
}
