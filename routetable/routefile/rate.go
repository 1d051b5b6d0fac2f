package routefile

import (
	"errors"
	"fmt"
	"math"
	"math/big"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/meshgw/meshgw/internal/text/values"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/check"
)

const day = 24 * time.Hour

var errRate = errors.New("expected a rate such as 100/s, 10/m, 5/h, 1/d or 1000/month")

// writtenRate is a rate as a file has it, such as 100/min, 10r/s or 100/15m.
type writtenRate struct {
	rate  routetable.Rate // the same rate per second, minute, hour, day or month
	burst int64           // the whole amount if the period is not one unit, and otherwise zero
}

// UnmarshalText parses a rate. It is an error if no unit gives the rate a whole number.
func (w *writtenRate) UnmarshalText(text []byte) error {
	number, per, _ := strings.Cut(string(text), "/")
	amount, err := strconv.ParseInt(strings.TrimSuffix(strings.TrimSpace(number), "r"), 10, 64)
	per = strings.TrimSpace(per)
	period, unit := parsePeriod(per)
	if isMonth(per) {
		period = routetable.Month
		unit = routetable.Month
	}
	if err != nil || amount < 0 || period <= 0 {
		return errRate
	}
	if period == unit {
		*w = writtenRate{rate: routetable.Rate{N: amount, Per: unit}}
		return nil
	}
	for _, larger := range []time.Duration{time.Second, time.Minute, time.Hour, day} {
		n := big.NewRat(int64(larger), int64(period))
		n.Mul(n, big.NewRat(amount, 1))
		if larger < unit || !n.IsInt() {
			continue
		}
		if !n.Num().IsInt64() {
			return errRate
		}
		*w = writtenRate{rate: routetable.Rate{N: n.Num().Int64(), Per: larger}, burst: amount}
		return nil
	}
	nearest := max(1, math.Round(float64(amount)*float64(day)/float64(period)))
	return fmt.Errorf(
		"expected a rate that is a whole number per second, minute, hour or day: the nearest is %.0f/d with burst: %d",
		nearest,
		amount,
	)
}

// isMonth reports whether a period is one calendar month. 30d is not, because such a quota refills.
func isMonth(period string) bool {
	return slices.Contains([]string{"mo", "month", "months"}, strings.TrimSpace(strings.TrimPrefix(period, "1")))
}

// parsePeriod parses a period such as s, min or 15m. It returns zeros if text is not a period.
func parsePeriod(text string) (period, unit time.Duration) {
	name := strings.TrimLeft(text, "0123456789")
	count := text[:len(text)-len(name)]
	switch name = strings.TrimSpace(name); name {
	case "s", "sec", "secs", "second", "seconds":
		unit = time.Second
	case "m", "min", "mins", "minute", "minutes":
		unit = time.Minute
	case "h", "hr", "hour", "hours":
		unit = time.Hour
	case "d", "day", "days":
		unit = day
	default: // such as 500ms or 1h30m
		period, _ = values.ParseDuration(text)
		return period, 0
	}
	if count == "" {
		return unit, unit
	}
	period, _ = values.ParseDuration(count + name[:1])
	return period, unit
}

// burstOf returns the burst that the rate in n implies, or nil. n may be nil.
func burstOf(n *node) *int64 {
	var w writtenRate
	if n == nil || w.UnmarshalText([]byte(n.text)) != nil || w.burst == 0 {
		return nil
	}
	return &w.burst
}

// addBursts gives each limit whose rate has a period of several units a burst of the whole amount, unless it has a burst.
func (f *File) addBursts(d *decoder) {
	for i := range f.Spec.Limits {
		limit := &f.Spec.Limits[i]
		written := f.objects["limits"][i]
		if limit.Burst == nil {
			limit.Burst = burstOf(written.get("rate"))
		}
		if limit.Burst == nil {
			d.rejectOwnBursts(written, i, "tenant")
			d.rejectOwnBursts(written, i, "plan")
		}
	}
	for i := range f.Spec.Tenants {
		if limits := f.Spec.Tenants[i].Limits; limits != nil && limits.Burst == nil {
			limits.Burst = burstOf(f.objects["tenants"][i].get("limits").get("rate"))
		}
	}
}

// rejectOwnBursts reports the rates in tenant_rates or plan_rates that would need a burst of their own, for which the
// table has no place. owner is "tenant" or "plan".
func (d *decoder) rejectOwnBursts(limit *node, index int, owner string) {
	rates := limit.get(owner + "_rates")
	if rates == nil {
		return
	}
	for i, name := range rates.keys {
		if burstOf(rates.items[i]) != nil {
			field := check.Element("limits", index) + "." + owner + "_rates." + name.text
			d.report(
				rates.items[i],
				&path{key: field},
				"a period of several units needs a limit with a burst, because the %s's burst is derived from it: set burst",
				owner,
			)
		}
	}
}
