package httpcache

import (
	"bytes"
	"slices"
	"time"

	"github.com/meshgw/meshgw/dataplane/protocol/fieldvalue"
	"github.com/meshgw/meshgw/dataplane/protocol/message"
)

// MaxResidence is how long a cache may use a response without asking the upstream, whatever the response says.
const MaxResidence = 24 * time.Hour

// Settings are the choices of the operator. The zero value follows the responses.
type Settings struct {
	DefaultTTL   time.Duration // the lifetime of a response that states no lifetime
	StaleOnError time.Duration // how long a stale response may replace an error, if the response does not forbid it

	IgnoreRequestDirectives bool // Cache-Control and Pragma in a request have no effect
}

// Privacy is how likely the response to a request is meant for one user only.
type Privacy uint8

// The levels of privacy, in ascending order.
const (
	// Anonymous means that nothing identifies the user, or that the cache key has the user's identity.
	Anonymous Privacy = iota
	// WithCookies means that the request has cookies, which may or may not identify the user.
	WithCookies
	// Authenticated means that the request has credentials.
	Authenticated
)

// Policy says how a stored response may be used.
type Policy struct {
	// Audience is the highest privacy of the requests that may store the response or get it from the cache.
	Audience Privacy
	// Vary has the lower-case names of the request headers that select the response.
	Vary []string
	// HasOwnLifetime means that the upstream, and not Settings.DefaultTTL, has made the response fresh for a while.
	HasOwnLifetime bool

	received             time.Time
	initialAge, lifetime time.Duration
	whileRevalidating    time.Duration // how long the response may be used after its lifetime
	onError              time.Duration
}

// Evaluate decides whether a response to GET may be stored, and returns its policy. The request was sent at
// requested, and the response headers arrived at received. The caller has to check Policy.Admits too.
func Evaluate(status int, fields []message.Field, s Settings, requested, received time.Time) (p Policy, storable bool) {
	d := fieldvalue.ParseDirectives(fields, "cache-control")
	d.NoCache = fieldvalue.Mentions(fields, "cache-control", "no-cache")
	if !isStorableStatus(status, d.MustUnderstand) ||
		mentionsPrivacy(fields) ||
		has(fields, "set-cookie", "set-cookie2") ||
		has(fields, message.AccelRedirect) || // it is meant for a proxy, and a hit could go to any client
		isEventStream(fields) {
		return p, false
	}
	if p.Vary, storable = varyOf(fields); !storable {
		return p, false
	}
	p.received = received
	p.initialAge = initialAge(fields, requested, received)
	lifetime, explicit := explicitLifetime(&d, fields, received)
	switch {
	case !explicit && !d.Public && !isCacheableByDefault(status):
		return p, false
	case d.NoCache, !explicit && forbidsByPragma(fields):
	case explicit:
		p.lifetime = lifetime
	case s.DefaultTTL > 0:
		p.lifetime = p.initialAge + s.DefaultTTL
	default:
		return p, false
	}
	p.HasOwnLifetime = explicit && p.lifetime > 0
	p.Audience = p.audience(&d, fields)
	if mayBeStale(&d) {
		p.whileRevalidating = d.StaleWhileRevalidate.Duration
		p.onError = d.StaleIfError.Duration
		if !d.SharedMaxAge.Present && !d.StaleIfError.Present { // s-maxage implies proxy-revalidate
			p.onError = s.StaleOnError
		}
	}
	isUseful := has(fields, "etag", "last-modified") ||
		p.Use(&Request{}, received) != Validate ||
		p.ReplacesError(received)
	return p, isUseful
}

// audience is stricter than RFC 9111 in three ways:
//
//   - must-revalidate does not make an authenticated response public, because frameworks add it to personal pages.
//   - public has no effect if the response may never be used without asking the upstream. Express, for example,
//     sends "public, max-age=0" with every file, including the files of one user.
//   - A lifetime alone is not enough for a request with cookies, because services send max-age with personal pages
//     too. Such a request must neither store its page for others, nor get the page of a guest.
func (p *Policy) audience(d *fieldvalue.Directives, fields []message.Field) Privacy {
	allowsStale := mayBeStale(d) && d.StaleWhileRevalidate.Duration+d.StaleIfError.Duration > 0
	switch {
	case p.lifetime == 0 && !allowsStale:
		return Anonymous
	case d.Public, d.SharedMaxAge.Duration > 0:
		return Authenticated
	case p.HasOwnLifetime && (slices.Contains(p.Vary, "cookie") || isAsset(fields)):
		return WithCookies
	}
	return Anonymous
}

// mayBeStale reports whether a response may ever be used after its lifetime.
func mayBeStale(d *fieldvalue.Directives) bool {
	return !d.NoCache && !d.MustRevalidate && !d.ProxyRevalidate
}

// Narrow limits the audience of a revalidated response to its audience when it was stored. A 304 is often made before
// the service has looked at the user, so it cannot declare that the stored body is fit for other users.
func (p *Policy) Narrow(stored *Policy) { p.Audience = min(p.Audience, stored.Audience) }

// Admits reports whether a request may store the response, or get it from the cache.
func (p *Policy) Admits(request Privacy) bool { return request <= p.Audience }

// Age returns the age of the response (RFC 9111, section 4.2.3).
func (p *Policy) Age(now time.Time) time.Duration { return p.initialAge + max(0, now.Sub(p.received)) }

// Lifetime returns the age at which the response becomes stale.
func (p *Policy) Lifetime() time.Duration { return min(p.lifetime, p.initialAge+MaxResidence) }

// Use is what a cache does with a stored response.
type Use uint8

// The uses of a stored response.
const (
	Validate        Use = iota // ask the upstream first
	Serve                      // the response is fresh
	ServeAndRefresh            // the response is stale, and the upstream is asked in the background
)

// Use decides how the response is used for a request.
func (p *Policy) Use(r *Request, now time.Time) Use {
	age := p.Age(now)
	switch {
	case r.Reload, p.HasEnded(now), r.maxAge.Present && age > r.maxAge.Duration:
		return Validate
	case age+r.minFresh < p.lifetime:
		return Serve
	case age < p.lifetime+p.whileRevalidating && !r.maxAge.Present && r.minFresh == 0:
		return ServeAndRefresh
	}
	return Validate
}

// ReplacesError reports whether the response may be sent if the upstream fails.
func (p *Policy) ReplacesError(now time.Time) bool {
	return p.onError > 0 && p.Age(now) < p.lifetime+p.onError && !p.HasEnded(now)
}

// IsUsable reports whether the response may still be sent without a revalidation, at least in place of an error.
func (p *Policy) IsUsable(now time.Time) bool {
	return p.Use(&Request{}, now) != Validate || p.ReplacesError(now)
}

// HasEnded reports whether the response was stored for MaxResidence.
func (p *Policy) HasEnded(now time.Time) bool { return now.Sub(p.received) >= MaxResidence }

// IsError reports whether a stale response may replace a response with this status (RFC 5861, section 4).
func IsError(status int) bool { return status == 500 || (status >= 502 && status <= 504) }

// IsTemporary reports whether a status describes the state of the upstream, and says nothing about the resource.
func IsTemporary(status int) bool {
	return status == 408 || status == 425 || status == 429 || (status >= 500 && status != 501)
}

// explicitLifetime returns the lifetime that the response states (RFC 9111, section 4.2.1).
func explicitLifetime(
	d *fieldvalue.Directives,
	fields []message.Field,
	received time.Time,
) (lifetime time.Duration, stated bool) {
	switch {
	case d.SharedMaxAge.Present:
		return d.SharedMaxAge.Duration, true
	case d.MaxAge.Present:
		return d.MaxAge.Duration, true
	}
	expires, valid := fieldvalue.Date(fields, "expires")
	if !valid {
		return 0, has(fields, "expires") // an invalid date lies in the past
	}
	date, valid := fieldvalue.Date(fields, "date")
	if !valid {
		date = received
	}
	return min(max(0, expires.Sub(date)), fieldvalue.MaxDuration), true
}

// initialAge returns the age of a response on arrival. A response with an invalid Age counts as very old. The time
// that the upstream took counts only if the response is from another cache. Otherwise the response of a slow
// upstream, which needs a cache the most, could be stale on arrival.
func initialAge(fields []message.Field, requested, received time.Time) (age time.Duration) {
	if stated, ok := fieldvalue.Age(fields); ok {
		age = min(stated+received.Sub(requested), fieldvalue.MaxDuration)
	}
	if date, valid := fieldvalue.Date(fields, "date"); valid {
		age = max(age, min(received.Sub(date).Truncate(time.Second), fieldvalue.MaxDuration))
	}
	return age
}

// forbidsByPragma reports whether a message has "Pragma: no-cache" and no Cache-Control.
func forbidsByPragma(fields []message.Field) bool {
	for member := range fieldvalue.Members(fields, "pragma") {
		if message.EqualFold(member, "no-cache") {
			return !has(fields, "cache-control")
		}
	}
	return false
}

func mentionsPrivacy(fields []message.Field) bool {
	return fieldvalue.Mentions(fields, "cache-control", "private") ||
		fieldvalue.Mentions(fields, "cache-control", "no-store")
}

func isEventStream(fields []message.Field) bool {
	media, _ := message.Find(fields, message.ContentType)
	return message.HasPrefixFold(media, "text/event-stream")
}

// isAsset reports whether a response is a file with a style sheet, a script or a font. Browsers request these files
// with cookies, and servers rarely mark them as public. Last-Modified distinguishes a file from a script that is
// generated for one user; an ETag does not, because frameworks add it to any response. Images are left out, since they
// are often private uploads.
func isAsset(fields []message.Field) bool {
	contentType, _ := message.Find(fields, message.ContentType)
	mediaType, _ := message.CutByte(contentType, ';')
	isNamed := func(name string) bool { return message.EqualFold(bytes.TrimSpace(mediaType), name) }
	names := [...]string{"text/css", "text/javascript", "application/javascript", "application/x-javascript"}
	hasType := slices.ContainsFunc(names[:], isNamed) || message.HasPrefixFold(mediaType, "font/")
	return hasType && has(fields, "last-modified")
}

// isStorableStatus excludes the statuses that answer a header or the rate of one client's requests.
func isStorableStatus(status int, mustUnderstand bool) bool {
	switch status {
	case 206, 304, 401, 407, 412, 416, 428, 429, 431, 511:
		return false
	}
	return status >= 200 && (!mustUnderstand || isCacheableByDefault(status))
}

// isCacheableByDefault reports whether a response needs no explicit lifetime (RFC 9110, section 15.1).
func isCacheableByDefault(status int) bool {
	switch status {
	case 200, 203, 204, 300, 301, 308, 404, 405, 410, 414, 501:
		return true
	}
	return false
}
