package routetable

import (
	"cmp"
	"errors"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/meshgw/meshgw/internal/text/values"
)

// Share is a share of the clients, in hundredths of a percent. Route files have 5%, 0.5% or 5.
type Share uint32

const percent = 100 // one percent as a Share

// defaultTrial is how long a trial takes if the table does not say it.
const defaultTrial = 10 * time.Minute

// Duration returns how long a trial takes.
func (t *Trial) Duration() time.Duration { return cmp.Or(time.Duration(t.For), defaultTrial) }

// String returns the share as users write it, such as 5%.
func (s Share) String() string { return strconv.FormatFloat(float64(s)/percent, 'f', -1, 64) + "%" }

// MarshalText returns the same as String.
func (s Share) MarshalText() ([]byte, error) { return []byte(s.String()), nil }

// UnmarshalText parses a share in percent. The sign is optional.
func (s *Share) UnmarshalText(text []byte) error {
	value, err := strconv.ParseFloat(strings.TrimSuffix(string(text), "%"), 64)
	if err != nil || !(value >= 0 && value <= 100) {
		return errors.New("expected a share of the clients such as 5%")
	}
	*s = Share(math.Round(value * percent))
	return nil
}

// UnmarshalJSON parses a string, or a number of percent.
func (s *Share) UnmarshalJSON(data []byte) error { return s.UnmarshalText(values.Unquoted(data)) }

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
