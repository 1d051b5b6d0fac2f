package derive

import (
	"fmt"
	"strings"

	gateway "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/meshgw/meshgw/routetable"
)

// addSessions makes a rule with sessionPersistence use variants of its upstreams that have sticky sessions.
func (b *builder) addSessions(r *route, index int, out *routetable.Route) {
	wanted := r.rules[index].SessionPersistence
	if wanted == nil {
		return
	}
	sticky := stickyCookie(r, fmt.Sprintf("rules[%d].sessionPersistence", index), wanted, out.Match)
	if sticky == nil {
		return
	}
	for i := range out.Split {
		if s := &out.Split[i]; s.Upstream != "" {
			to := b.backends[s.Upstream]
			to.sticky = sticky
			settings := fmt.Sprintf("%q %q %d", sticky.Cookie, sticky.Path, sticky.MaxAge)
			s.Upstream = TableName(s.Upstream, "session", hash(settings)[:8])
			b.backends[s.Upstream] = to
		}
	}
}

// stickyCookie translates sessionPersistence, and reports the parts that have no effect. It returns nil if the rule gets no
// sessions at all.
func stickyCookie(
	r *route,
	field string,
	wanted *gateway.SessionPersistence,
	matches []routetable.Match,
) *routetable.Sticky {
	if valueOr(wanted.Type, gateway.CookieBasedSessionPersistence) != gateway.CookieBasedSessionPersistence {
		r.ignore("%s.type: only Cookie is supported, so clients are not kept on a pod", field)
		return nil
	}
	sticky := &routetable.Sticky{Cookie: valueOr(wanted.SessionName, "")}
	if sticky.Cookie != "" && len(matches) == 1 && !strings.HasPrefix(strings.ToLower(sticky.Cookie), "__host-") {
		// Other rules of the host may use the same name.
		sticky.Path = strings.TrimSuffix(matches[0].PathPrefix+matches[0].Path, "/")
	}
	isPermanent := wanted.CookieConfig != nil &&
		valueOr(wanted.CookieConfig.LifetimeType, "") == gateway.PermanentCookieLifetimeType
	switch timeout := duration(wanted.AbsoluteTimeout); {
	case timeout == nil:
	case isPermanent:
		sticky.MaxAge = *timeout
	default:
		r.ignore(
			"%s.absoluteTimeout: it needs cookieConfig.lifetimeType Permanent, so sessions last until the browser is closed",
			field,
		)
	}
	u := routetable.Upstream{Name: "session", Balance: &routetable.Balance{Sticky: sticky}}
	if why := validate(field, &u); why != nil {
		r.ignore("%s, so clients are not kept on a pod", why.message)
		return nil
	}
	return sticky
}
