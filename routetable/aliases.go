package routetable

import (
	filesspec "github.com/meshgw/meshgw/internal/features/staticfiles/spec"
	"github.com/meshgw/meshgw/internal/values"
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
)
