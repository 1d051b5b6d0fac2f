package ingress

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/meshgw/meshgw/routetable"

	"github.com/meshgw/meshgw/cmd/meshgw-kubernetes/internal/derive"
)

// sticky returns the location's session affinity, or nil if it has none.
func (t *translation) sticky() *routetable.Sticky {
	if t.of.own("affinity") != "cookie" {
		return nil
	}
	age := t.of.number("session-cookie-max-age", t.of.number("session-cookie-expires", 0))
	out := &routetable.Sticky{
		Cookie:   t.cookieName(),
		MaxAge:   routetable.Duration(time.Duration(age) * time.Second),
		SameSite: "omit",
	}
	same := strings.ToLower(t.of.own("session-cookie-samesite"))
	if slices.Contains([]string{"lax", "strict", "none"}, same) {
		out.SameSite = same
	}
	// Browsers reject a path or a domain for a __Host- cookie.
	if strings.HasPrefix(strings.ToLower(out.Cookie), "__host-") {
		return out
	}
	scoped := *out
	scoped.Domain = t.of.own("session-cookie-domain")
	scoped.Path = cmp.Or(t.of.own("session-cookie-path"), t.cookiePath())
	probe := &routetable.Upstream{Name: "sticky", Balance: &routetable.Balance{Sticky: &scoped}}
	if problems := routetable.ValidateObject(probe).Errors(); len(problems) > 0 {
		t.of.tell("affinity", "the cookie has the path / and no domain (%s)", problems[0].Message)
		return out
	}
	return &scoped
}

// cookieName returns the name of the location's cookie. ingress-nginx accepts any value in that cookie, so some Ingresses
// name the session cookie of their application. The gateway would overwrite that cookie, and end the user's session.
func (t *translation) cookieName() string {
	name := t.of.text("session-cookie-name", "INGRESSCOOKIE")
	if !slices.Contains([]string{"JSESSIONID", "PHPSESSID", "ASP.NET_SessionId", "connect.sid"}, name) {
		return name
	}
	own := name + "_ROUTE"
	t.of.tell(
		"session-cookie-name",
		"%s is the session cookie of many applications, so the sticky cookie is named %s",
		name,
		own,
	)
	return own
}

// cookiePath returns the path of the location's cookie. If the Ingress has a wider path for the same Service, both paths
// share the cookie of the wider path, so that a client gets the same pod at both.
func (t *translation) cookiePath() string {
	path := t.directory()
	for _, l := range t.server.locations {
		if l.of != t.of || l.service == nil || *l.service != *t.service {
			continue
		}
		if wider := l.directory(); strings.HasPrefix(path, strings.TrimSuffix(wider, "/")+"/") {
			path = wider
		}
	}
	return path
}

// directory returns the narrowest cookie path for the location. ingress-nginx would use a pattern as it is, and browsers
// would never send that cookie back.
func (l *location) directory() string {
	if !l.share.hasPatterns || regexp.QuoteMeta(l.path) == l.path {
		return l.path
	}
	start := l.literalStart()
	if strings.HasPrefix(l.path, start+"(/|$)") { // the usual pattern for a directory
		return start
	}
	return cmp.Or(start[:max(0, strings.LastIndexByte(start, '/'))], "/")
}

// nameWithCookie returns the name of the upstream for a Service whose cookie has a path. An upstream has only one cookie, so
// each further path gets its own upstream.
func (b *builder) nameWithCookie(name, path string) string {
	if first, found := b.cookiePaths[name]; found && first != path {
		return derive.TableName(name, fmt.Sprintf("%08x", crc32.ChecksumIEEE([]byte(path))))
	}
	b.cookiePaths[name] = path
	return name
}
