package routetable

import (
	"github.com/meshgw/meshgw/routetable/check"
)

// validate checks the features that are set in owner, whose path in its route is at.
func (all featureFields[T]) validate(at string, owner *T, report check.Reporter) {
	for _, f := range all {
		if c := f.config(owner); c != nil {
			c.Validate(func(field, format string, args ...any) { report(f.path(at, field), format, args...) })
		}
	}
}

// features checks the features of a route.
func (v *validator) features(r *Route) {
	routeFeatures.validate("", r, v.Reporter)
	v.cache(r)
	v.cookieDomains(r)
	v.files(r)
	v.accelRedirect(r)
	v.ineffectiveKeys(r)
	v.escapedInClasses(r)
	for _, action := range routeFeatures.appendActions(nil, r) {
		if action.isSet {
			v.rejectForwardingKeys(r, action.name, "the route sends no requests to an upstream")
		}
	}
}

// rejectForwardingKeys reports the keys that have no effect, because the route's action forwards no request.
func (v *validator) rejectForwardingKeys(r *Route, action, reason string) {
	for _, key := range r.forwardingKeys() {
		if key.isSet && !key.hasOwnError {
			v.errorf(key.name, "cannot be combined with %s: %s", action, reason)
		}
	}
}
