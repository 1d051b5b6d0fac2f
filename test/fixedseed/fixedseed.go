// Package fixedseed makes the property tests of the importing package draw the same values in every
// run. A failure is then caused by the change under test, and not by chance. The flag -rapid.seed=0
// draws new values, as `make fuzz` does.
package fixedseed

import (
	"flag"

	_ "pgregory.net/rapid" // defines the flag
)

var _ = flag.Set("rapid.seed", "1")
