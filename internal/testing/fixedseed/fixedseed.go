// Package fixedseed makes the property tests of a package that imports it draw the same
// values in every run, so that a failure belongs to the change that it is seen with.
// The flag -rapid.seed=0 draws new ones, as `make fuzz` does.
package fixedseed

import (
	"flag"

	_ "pgregory.net/rapid" // defines the flag
)

var _ = flag.Set("rapid.seed", "1")
