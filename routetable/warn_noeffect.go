package routetable

import (
	"slices"

	"github.com/meshgw/meshgw/routetable/check"
)

// ineffectiveKeys warns of keys that are valid alone, but cannot take effect beside the other keys of the route. These
// are no errors, because releases have accepted such routes.
func (v *validator) ineffectiveKeys(r *Route) {
	const noUpstream = "has no effect, because the route sends no requests to an upstream"
	isProxied := len(r.upstreams()) > 0
	acceptsKeys := r.Respond != nil || r.Redirect != nil || r.Split != nil // the other actions reject these keys
	if !isProxied && acceptsKeys {
		for _, key := range r.forwardingKeys() {
			if key.isSet && !key.hasOwnError {
				v.warnf(warnNoEffect, key.name, noUpstream)
			}
		}
	}
	for i := range r.ErrorPages {
		if r.ErrorPages[i].Source == fromUpstream && !isProxied {
			v.warnf(warnNoEffect, check.Element("error_pages", i)+".source", noUpstream)
		}
	}
	for i := range r.Split {
		if s := &r.Split[i]; s.Respond != nil && s.RequestHeaders != nil {
			v.warnf(
				warnNoEffect,
				check.Element("split", i)+".request_headers",
				"has no effect, because this destination has a fixed response",
			)
		}
	}
	if r.Compress != nil && r.Redirect != nil {
		v.warnf(warnNoEffect, "compress", "has no effect, because a redirect has no body")
	} else if r.Compress != nil && compileHeaderOps(r.ResponseHeaders).names("content-encoding") {
		v.warnf(warnNoEffect, "compress", "has no effect, because response_headers sets or removes Content-Encoding")
	}
	v.sharedAuthorization(r)
}

// sharedAuthorization warns if all methods must accept a request, although they need different schemes in its only
// Authorization header.
func (v *validator) sharedAuthorization(r *Route) {
	if r.Satisfy != "all" {
		return
	}
	var needsBasic, needsBearer, needsSecret, needsKeys bool
	for i := range r.Auth {
		a := &r.Auth[i]
		needsBasic = needsBasic || a.Basic != nil
		needsBearer = needsBearer || a.JWT != nil || a.Introspect != nil
		if needsBasic && needsBearer {
			v.warnf(
				warnDeniesAll,
				"satisfy",
				"no client is admitted: basic needs a password and jwt or introspect a token, but a request has only one Authorization header",
			)
			return
		}
		needsSecret = needsSecret || (a.JWT != nil && a.JWT.Secret != "")
		needsKeys = needsKeys || (a.JWT != nil && a.JWT.JWKS != "")
		if needsSecret && needsKeys {
			v.warnf(
				warnDeniesAll,
				"satisfy",
				"no client is admitted: a token is signed either with a shared secret or with a key in jwks",
			)
			return
		}
		if a.Forward != nil && slices.Contains(lowerCased(a.Forward.CopyHeaders), "authorization") {
			// The later methods read the header of the auth service.
			needsBasic = false
			needsBearer = false
			needsSecret = false
			needsKeys = false
		}
	}
}
