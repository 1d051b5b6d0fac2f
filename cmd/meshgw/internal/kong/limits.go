package kong

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/meshgw/meshgw/routetable"
)

// window is a limit of n requests in a period.
type window struct {
	n  int64
	of time.Duration

	isMonth bool // the period is the calendar month
}

func (w window) withCount(n int64) window {
	w.n = n
	return w
}

// burst returns the burst of the window's limit. A monthly quota has none.
func (w window) burst() *int64 {
	if w.isMonth {
		return nil
	}
	return new(w.n)
}

// tenantKey is the key of a limit that counts by consumer.
const tenantKey = "tenant"

const day = 24 * time.Hour

// maxLimits is the maximum number of rates per route.
const maxLimits = 6

// rate returns the rate of a limit whose burst is n: n requests may come at once, and n
// more after the period. The rate is rounded down if no unit gives a whole number.
func (w window) rate() *routetable.Rate {
	if w.isMonth {
		return &routetable.Rate{N: w.n, Per: routetable.Month}
	}
	units := []time.Duration{time.Second, time.Minute, time.Hour, day}
	of := int64(w.of / time.Second)
	for _, per := range []time.Duration{w.of, time.Second, time.Minute, time.Hour} {
		n := w.n * int64(per/time.Second) // divided by of: requests in that time
		if slices.Contains(units, per) && n >= of && n%of == 0 {
			return &routetable.Rate{N: n / of, Per: per}
		}
	}
	return &routetable.Rate{N: max(1, w.n*int64(day/time.Second)/of), Per: day}
}

// name returns the end of a limit's name, such as -per-second or -per-30s.
func (w window) name() string {
	known := map[time.Duration]string{
		time.Second: "second",
		time.Minute: "minute",
		time.Hour:   "hour",
		day:         "day",
		31 * day:    "month",
		366 * day:   "year",
	}[w.of]
	return "-per-" + cmp.Or(known, fmt.Sprintf("%ds", int64(w.of/time.Second)))
}

// limiting is the common configuration of both rate limiting plugins.
type limiting struct {
	windows []window // the shortest first
	by      string   // consumer, credential, ip, service, header, path
	header  string
	hidden  bool   // no rate limit headers for clients
	key     string // what the limits count by in meshgw; see importer.limit
}

type rateLimiting struct {
	Second, Minute, Hour, Day, Month, Year float64

	LimitBy    string `yaml:"limit_by"`
	HeaderName string `yaml:"header_name"`
	Hidden     bool   `yaml:"hide_client_headers"`
	ErrorCode  int    `yaml:"error_code"`
	Policy     string
	Path       string
	Rest       unknownFields `yaml:",inline"`
}

// redisAdvice is for the fields that configure where Kong stores its counters. Nodes of
// meshgw need no such store.
func redisAdvice() advice {
	a := advice{"error_message": "", "fault_tolerant": "", "sync_rate": "", "redis": ""}
	names := []string{"host", "port", "password", "username", "ssl", "ssl_verify", "server_name", "timeout", "database"}
	for _, name := range names {
		a["redis_"+name] = ""
	}
	return a
}

func (i *importer) readLimiting(a *action, p *plugin) (*limiting, error) {
	var c rateLimiting
	if err := i.read(p, &c); err != nil {
		return nil, err
	}
	needed := []string{"second", "minute", "hour", "day", "month", "year", "limit_by", "header_name"}
	if err := i.rejectMissing(c.Rest, needed...); err != nil {
		return nil, err
	}
	i.noteUnknown(a, p, c.Rest, redisAdvice())
	l := &limiting{by: cmp.Or(c.LimitBy, "consumer"), header: c.HeaderName, hidden: c.Hidden}
	for _, w := range []struct {
		n  float64
		of time.Duration
	}{
		{c.Second, time.Second},
		{c.Minute, time.Minute},
		{c.Hour, time.Hour},
		{c.Day, day},
		{c.Month, 31 * day},
		{c.Year, 366 * day},
	} {
		if w.n > 0 {
			l.windows = append(l.windows, window{int64(math.Ceil(min(w.n, 1e12))), w.of, w.of == 31*day})
		}
	}
	if c.ErrorCode != 0 && c.ErrorCode != 429 {
		i.note(i.noteObject(a, p), "rate-limiting: rejected requests get 429 instead of %d", c.ErrorCode)
	}
	return l, nil
}

// rateLimiting converts the plugin with one window for each unit of time.
func (i *importer) rateLimiting(a *action, p *plugin) error {
	l, err := i.readLimiting(a, p)
	if err != nil {
		return err
	}
	return i.limit(a, p, l)
}

// advancedLimiting converts the plugin with windows of any length.
func (i *importer) advancedLimiting(a *action, p *plugin) error {
	var c struct {
		advancedWindows  `yaml:",inline"`
		groupEnforcement `yaml:",inline"` // resolveOverrides has applied it

		Identifier string
		Compound   []string      `yaml:"compound_identifier"`
		HeaderName string        `yaml:"header_name"`
		Hidden     bool          `yaml:"hide_client_headers"`
		Rest       unknownFields `yaml:",inline"`
	}
	if err := i.read(p, &c); err != nil {
		return err
	}
	known := redisAdvice()
	for _, name := range []string{
		"dictionary_name", "disable_penalty", "error_code", "lock_dictionary_name", "namespace",
		"retry_after_jitter_max", "strategy", "window_type", "throttling",
	} {
		known[name] = ""
	}
	if err := i.rejectUnknown(c.Rest, known); err != nil {
		return err
	}
	if p.override != nil {
		var err error
		if c.advancedWindows, err = i.readOverride(p.override); err != nil {
			return err
		}
	}
	if len(c.Limit) != len(c.WindowSize) {
		return errors.New("it has different numbers of limits and windows")
	}
	l := &limiting{by: cmp.Or(c.Identifier, "consumer"), header: c.HeaderName, hidden: c.Hidden}
	if len(c.Compound) > 0 && !slices.Contains(c.Compound, l.by) {
		l.by = c.Compound[0]
	}
	if len(c.Compound) > 1 { // one part gives fewer counts, and so admits no more requests
		i.note(i.noteObject(a, p), "%s: compound_identifier is not supported: requests are counted by %s", p.Name, l.by)
	}
	for n, size := range c.WindowSize {
		hasWrongSize := size < 1 || size > 1e9
		hasWrongLimit := c.Limit[n] < 1 || c.Limit[n] > 1e12
		if hasWrongSize || hasWrongLimit {
			return errors.New("its windows are not valid in meshgw")
		}
		l.windows = append(l.windows, window{n: int64(c.Limit[n]), of: time.Duration(size) * time.Second})
	}
	return i.limit(a, p, l)
}

// limit converts a plugin's configuration. On a route with plans, it only keeps the configuration for assignPlans.
func (i *importer) limit(a *action, p *plugin, l *limiting) error {
	if len(l.windows) == 0 {
		return errors.New("it has no limit")
	}
	key := ""
	switch l.by {
	case "consumer", "credential", "consumer-group":
		key = "client_ip"
		if len(a.to.Auth) > 0 {
			key = tenantKey
		}
		if a.keyClaim != "" {
			key = "claim:" + a.keyClaim
		}
		if l.by == "consumer-group" {
			i.note(
				i.noteObject(a, p),
				"%s: each consumer has the limit for itself, in Kong its group shares it",
				p.Name,
			)
		}
	case "ip":
		key = "client_ip"
	case "header":
		key = "header:" + strings.ToLower(l.header)
	case "service":
		key = "none"
	case "path":
		i.note(i.noteObject(a, p), "%s: limit_by path is not supported: requests are counted by client address", p.Name)
		key = "client_ip"
	default:
		return errors.New("limit_by " + l.by + " is not supported")
	}
	l.key = key
	if !i.hasPlans(a) {
		return i.addLimits(a, p, l)
	}
	probe := routetable.Limit{Name: "probe", Rate: l.windows[0].rate(), Key: []string{key}}
	if mistakes := routetable.ValidateObject(&probe).Err(); mistakes != nil {
		return mistakes
	}
	i.limitings[p] = l
	return nil
}

// addLimits adds limits to a route. All routes in the scope of the plugin share them.
func (i *importer) addLimits(a *action, p *plugin, l *limiting) error {
	scope := i.limitScope(a, p)
	if l.by == "service" && a.route.to != nil && p.scope.service == nil && p.scope.route == nil {
		scope += "-" + a.route.to.title()
	}
	for _, w := range l.windows {
		if len(a.to.Limits) >= maxLimits {
			return fmt.Errorf("the route would need more than %d limits", maxLimits)
		}
		name, isNew := i.limitName(p, scope+w.name(), l.key)
		a.to.Limits = append(a.to.Limits, name)
		if !isNew {
			continue
		}
		made := routetable.Limit{Name: name, Rate: w.rate(), Burst: w.burst(), Key: []string{l.key}}
		if l.hidden {
			made.XHeaders = new(bool)
		}
		if mistakes := routetable.ValidateObject(&made).Err(); mistakes != nil {
			return mistakes
		}
		i.spec.Limits = append(i.spec.Limits, made)
	}
	return nil
}

// limitScope returns the start of the names of a plugin's limits.
func (i *importer) limitScope(a *action, p *plugin) string {
	switch {
	case p.scope.route != nil:
		return "route-" + a.title
	case p.scope.service != nil:
		return p.scope.service.title()
	}
	return "global"
}

// limitName returns the name of a limit. Each plugin has its own limits for each key.
func (i *importer) limitName(p *plugin, wanted, key string) (name string, isNew bool) {
	at := limitKey{p, wanted, key}
	isNew = i.limits[at] == ""
	if isNew {
		if i.names.limits[wanted] {
			wanted += "-by-" + key
		}
		i.limits[at] = i.names.limits.Take(wanted)
	}
	return i.limits[at], isNew
}

type limitKey struct {
	*plugin
	name, key string
}
