package routetable

import (
	"time"
)

func (v *validator) trial(t *Trial) {
	// A trial that a user begins has the same limits.
	const (
		largest = 50 * percent
		longest = 30 * 24 * time.Hour
	)
	if t.Share == 0 || t.Share > largest {
		v.errorf(
			"share",
			"expected more than 0%% and up to 50%%, got %s: a larger share leaves too few clients for the comparison",
			t.Share,
		)
	}
	if time.Duration(t.For) > longest {
		v.errorf("for", "expected up to 30 days, got %s", t.For)
	}
	part, known := keyPart(t.By)
	isClientKey := known && part.Kind != KeyRoute
	if t.By != "" && t.By != "request" && !isClientKey {
		v.errorf("by", "expected client_ip, tenant, header:NAME or request, got %q", t.By)
	}
}
