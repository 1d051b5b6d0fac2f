package routetable

import (
	"github.com/meshgw/meshgw/internal/text/values"
	"github.com/meshgw/meshgw/routetable/cachespec"
	"github.com/meshgw/meshgw/routetable/loginspec"
	filesspec "github.com/meshgw/meshgw/routetable/staticfilesspec"
)

// The configuration types of features are declared in internal packages. Other programs build routes
// with these aliases.
type (
	// FeatureDuration is Duration in the configuration of a feature.
	FeatureDuration = values.Duration
	// FeatureBytes is Bytes in the configuration of a feature.
	FeatureBytes = values.Bytes
	// Files serves static files from a directory.
	Files = filesspec.Files
	// AccelRedirect sends the files that an upstream names in X-Accel-Redirect.
	AccelRedirect = filesspec.AccelRedirect
	// Cache stores the responses of a route's upstream.
	Cache = cachespec.Cache
	// Login logs users in at an OpenID Connect provider.
	Login = loginspec.Login
	// Introspect accepts the bearer tokens that their issuer confirms.
	Introspect = loginspec.Introspect
)
