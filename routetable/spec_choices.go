package routetable

import "slices"

// Method returns the key of the method of authentication, such as jwt. It returns "" if no method is set.
func (a *Auth) Method() string { return firstSet(a.methods()) }

// ClientSecret returns the client_secret of the methods login and introspect, which may be secret:NAME. It returns
// "" for other methods.
func (a *Auth) ClientSecret() string {
	switch {
	case a.Login != nil:
		return a.Login.ClientSecret
	case a.Introspect != nil:
		return a.Introspect.ClientSecret
	}
	return ""
}

// ProviderCA returns the ca of the methods login and introspect, which is a file or secret:NAME. It returns "" for
// other methods.
func (a *Auth) ProviderCA() string {
	switch {
	case a.Login != nil:
		return a.Login.CA
	case a.Introspect != nil:
		return a.Introspect.CA
	}
	return ""
}

// methods returns a choice for each method of authentication.
func (a *Auth) methods() []choice {
	return authFeatures.appendAll([]choice{
		{"jwt", a.JWT != nil},
		{"api_key", a.APIKey != nil},
		{"basic", a.Basic != nil},
		{"mtls", a.MTLS != nil},
		{"forward", a.Forward != nil},
	}, a)
}

// FeatureAction returns the key of the feature that answers the route's requests, such as files. It returns "" if
// the route has another action.
func (r *Route) FeatureAction() string { return firstSet(routeFeatures.appendActions(nil, r)) }

func firstSet(choices []choice) string {
	if i := slices.IndexFunc(choices, func(c choice) bool { return c.isSet }); i >= 0 {
		return choices[i].name
	}
	return ""
}
