package gather

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/meshgw/meshgw/dataplane/protocol/fieldvalue"
	"github.com/meshgw/meshgw/dataplane/protocol/message"
)

// Vary returns the Vary header for the gathered response, which names every header that a part names.
// It is empty if no part has a Vary header.
func Vary(all []Response) string {
	var names []string
	seen := map[string]bool{}
	for i := range all {
		for member := range fieldvalue.Members(headersOf(&all[i]), "vary") {
			name := string(member)
			if name == "*" {
				return "*"
			}
			if key := strings.ToLower(name); !seen[key] {
				seen[key] = true
				names = append(names, name)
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
	fields := headersOf(r)
	d := fieldvalue.ParseDirectives(fields, "cache-control")
	p := policy{
		noStore: fieldvalue.Mentions(fields, "cache-control", "no-store"),
		noCache: fieldvalue.Mentions(fields, "cache-control", "no-cache") ||
			fieldvalue.ParseDirectives(fields, "pragma").NoCache,
		private:         fieldvalue.Mentions(fields, "cache-control", "private"),
		public:          d.Public,
		noTransform:     d.NoTransform,
		mustRevalidate:  d.MustRevalidate,
		proxyRevalidate: d.ProxyRevalidate || d.SharedMaxAge.Present,
	}
	isShareable := p.public || p.mustRevalidate || d.SharedMaxAge.Present
	p.ownerOnly = authorized && !isShareable
	p.setLifetime(fields, &d, now)
	for _, name := range [...]string{"cdn-cache-control", "surrogate-control"} { // these address only shared caches
		cdn := fieldvalue.ParseDirectives(fields, name)
		p.private = p.private ||
			cdn.NoStore ||
			cdn.NoCache ||
			fieldvalue.Mentions(fields, name, "private")
		if cdn.MaxAge.Present {
			p.sharedFresh = min(p.sharedFresh, seconds(cdn.MaxAge.Duration))
			p.hasLifetime = true
		}
	}
	p.private = p.private || r.Header.Get("Set-Cookie") != "" // shared caches usually don't store such a response
	// The status 200 of the gathered response must not make a failure cacheable.
	p.noStore = p.noStore || (!p.hasLifetime && !isCacheableByDefault(r.Status))
	return p
}

// setLifetime sets how long the response stays fresh from now on.
func (p *policy) setLifetime(fields []message.Field, d *fieldvalue.Directives, now time.Time) {
	_, expiries := message.Named(fields, "expires")
	p.hasLifetime = d.MaxAge.Present || d.SharedMaxAge.Present || expiries > 0
	p.fresh = seconds(d.MaxAge.Duration)
	// An invalid date is in the past.
	if expires, valid := fieldvalue.Date(fields, "expires"); valid && !d.MaxAge.Present {
		if date, valid := fieldvalue.Date(fields, "date"); valid {
			now = date
		}
		p.fresh = seconds(min(expires.Sub(now), fieldvalue.MaxDuration))
	}
	p.sharedFresh = p.fresh
	if d.SharedMaxAge.Present {
		p.sharedFresh = seconds(d.SharedMaxAge.Duration)
	}
	stated, _ := fieldvalue.Age(fields)
	age := seconds(stated)
	p.fresh = max(0, p.fresh-age)
	p.sharedFresh = max(0, p.sharedFresh-age)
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
	p.fresh = min(p.fresh, other.fresh)
	p.sharedFresh = min(p.sharedFresh, other.sharedFresh)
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
	mightLeak := p.ownerOnly && (p.hasLifetime || p.mustRevalidate)
	private := p.private || mightLeak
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

// headersOf returns the headers of a part in the form that package fieldvalue reads.
func headersOf(r *Response) (fields []message.Field) {
	for name, values := range r.Header {
		for _, value := range values {
			fields = append(fields, message.Field{Name: []byte(name), Value: []byte(value)})
		}
	}
	return fields
}

func seconds(d time.Duration) int64 { return int64(d / time.Second) }
