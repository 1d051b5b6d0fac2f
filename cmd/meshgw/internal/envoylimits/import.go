// Package envoylimits converts the configuration of envoyproxy/ratelimit to the limits of a route
// file. Each key of the source is either translated or reported in a note.
//
// read.go parses a file, import.go makes the limits, and patterns.go compares values with wildcards.
package envoylimits

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/meshgw/meshgw/cmd/internal/objectname"
	"github.com/meshgw/meshgw/cmd/meshgw/internal/kong"
	"github.com/meshgw/meshgw/quota"
	"github.com/meshgw/meshgw/routetable"
)

const (
	day       = 24 * time.Hour
	unitNames = "second, minute, hour, day, week, month or year"

	// fastRefill is the rate, in tokens/s, above which a limit gets its own note about refilling. Such
	// a limit refills noticeably even during a short burst of calls.
	fastRefill = 10
)

// unitLength returns the length of a unit as the service counts it, or 0 for an unknown unit.
func unitLength(unit string) time.Duration {
	return map[string]time.Duration{
		"second": time.Second, "minute": time.Minute, "hour": time.Hour, "day": day, "week": 7 * day, "month": 30 * day, "year": 365 * day,
	}[unit]
}

// Importer collects the limits of several files. The zero value is ready to use.
type Importer struct{ domains []*document }

// Add reads a file. The error is of type routetable.Problems if it has a place.
func (i *Importer) Add(file []byte) error {
	d, err := read(file)
	if err != nil {
		return err
	}
	same := slices.IndexFunc(i.domains, func(other *document) bool { return other.domain == d.domain })
	if same >= 0 {
		before := i.domains[same]
		d.descriptors = slices.Concat(before.descriptors, d.descriptors)
		d.ignored = slices.Concat(
			before.ignored,
			d.ignored,
			[]string{"several files have this domain, and are merged as with MERGE_DOMAIN_CONFIG"},
		)
	}
	if problems := duplicates(d.descriptors); problems != nil {
		return problems
	}
	if same >= 0 {
		i.domains[same] = d
	} else {
		i.domains = append(i.domains, d)
	}
	return nil
}

// duplicates reports descriptors that are the same as an earlier sibling.
func duplicates(siblings []*descriptor) (problems routetable.Problems) {
	seen := map[string]bool{}
	for _, d := range siblings {
		if seen[d.entry()] {
			problems = append(problems, problemAt(d.at, "duplicate descriptor %q", d.entry()))
		}
		seen[d.entry()] = true
		problems = append(problems, duplicates(d.children)...)
	}
	return problems
}

// Result returns a route file with all limits and a route that answers Envoy, and notes on what differs.
func (i *Importer) Result() (*routetable.Spec, []kong.Note) {
	c := converter{names: objectname.Names{}}
	for _, d := range i.domains {
		c.addDomain(d)
	}
	c.spec.Routes = []routetable.Route{{
		Name:       "envoys",
		Match:      []routetable.Match{{Path: routetable.RateLimitMethod}, {Path: routetable.HealthCheckMethod}},
		Allow:      &routetable.CIDRs{CIDRs: []string{"127.0.0.0/8"}},
		RateLimits: true,
	}}
	c.note("route/envoys", "allows only Envoys on this machine: add the addresses of the others")
	c.note("route/envoys", "limits refill continuously instead of starting again with each second, minute, hour or day")
	c.note("route/envoys", "a limit override that Envoy sends in a descriptor is ignored")
	return &c.spec, c.notes
}

// converter makes the limits of all domains.
type converter struct {
	spec  routetable.Spec
	notes []kong.Note
	names objectname.Names

	// These fields describe the domain that is being converted.
	domain string
	order  int                 // the order of the latest such limit
	named  map[string][]string // the names of the limits that have a name in the source
}

func (c *converter) note(object, format string, args ...any) {
	c.notes = append(c.notes, kong.Note{Object: object, Text: fmt.Sprintf(format, args...)})
}

func (c *converter) addDomain(d *document) {
	c.domain = d.domain
	c.order = 0
	c.named = map[string][]string{}
	for _, text := range d.ignored {
		c.note(fmt.Sprintf("domain %q", d.domain), "%s", text)
	}
	first := len(c.spec.Limits)
	c.addAll(nil, d.descriptors)
	for _, l := range c.spec.Limits[first:] {
		var replaces []string
		for _, name := range l.Descriptor.Replaces {
			if c.named[name] == nil {
				c.note("limit/"+l.Name, "replaces is left out for %q, because no limit of the domain has that name",
					name)
			}
			replaces = append(replaces, c.named[name]...)
		}
		l.Descriptor.Replaces = replaces
	}
}

// addAll converts the children of the last descriptor in parents.
func (c *converter) addAll(parents, siblings []*descriptor) {
	for _, d := range siblings {
		path := append(slices.Clip(parents), d)
		object := fmt.Sprintf("domain %q, descriptor %q", c.domain, entriesOf(path))
		if d.limit != nil || len(d.children) == 0 { // a leaf without a limit exempts its value
			object = c.addLimit(path)
		}
		c.noteUntranslated(object, d)
		if key := capturedKey(d, siblings); key != "" {
			c.note(
				object,
				"the pattern applies only to the key %q, while envoyproxy/ratelimit also applies it to the key %q",
				d.key,
				key,
			)
		}
		c.addAll(path, d.children)
	}
}

func entriesOf(path []*descriptor) (entries []string) {
	for _, d := range path {
		entries = append(entries, d.entry())
	}
	return entries
}

// addLimit converts the last descriptor of path. It returns the limit as the object of a note.
func (c *converter) addLimit(path []*descriptor) (object string) {
	d := path[len(path)-1]
	selected := &routetable.Descriptor{Domain: c.domain, Entries: entriesOf(path)}
	source := cmp.Or(d.limit, &rateLimit{})
	l := routetable.Limit{
		Name:       c.names.Take(cmp.Or(source.name, c.domain+"."+strings.Join(selected.Entries, "."))),
		Shadow:     d.shadowMode && source.unit != "",
		Descriptor: selected,
	}
	object = "limit/" + l.Name
	selected.Replaces = source.replaces // addDomain translates the names
	if source.name != "" {
		c.named[source.name] = append(c.named[source.name], l.Name)
		if l.Name != source.name {
			c.note(object, "renamed from %q, which is not valid or not unique here", source.name)
		}
	}
	// The service tries patterns in the order of the file, while a node would try the longest first.
	if slices.ContainsFunc(path, (*descriptor).isPattern) {
		c.order++
		selected.Order = c.order
	}
	if source.unit != "" {
		c.setRate(&l, source)
		c.setShared(&l, path)
	}
	c.spec.Limits = append(c.spec.Limits, l)
	return object
}

// setRate gives l a bucket that holds the requests of one unit.
func (c *converter) setRate(l *routetable.Limit, source *rateLimit) {
	object := "limit/" + l.Name
	n := source.requests
	unit := unitLength(source.unit)
	l.Rate = &routetable.Rate{N: n, Per: min(unit, day)}
	switch {
	case !source.hasRequests:
		c.note(object, "requests_per_unit is missing, which means 0: every call is over the limit")
	case n == 0 && !l.Shadow:
		c.note(object, "also rejects calls that cost 0")
	case n == 0:
	case unit > day:
		days := int64(unit / day)
		l.Rate.N = (n + days - 1) / days
		l.Burst = new(n)
		c.note(
			object,
			"%d per %s became a burst of %d that refills at %s, because a rate that refills has no longer unit than a day",
			n,
			source.unit,
			n,
			l.Rate,
		)
	case unit == time.Minute && n > 1:
		l.Burst = new(n)
	}
	perSecond := float64(n) / unit.Seconds()
	if perSecond > fastRefill {
		interval := max(unit/time.Duration(n), time.Microsecond).Round(time.Microsecond)
		c.note(object, "refills by one token every %v, while envoyproxy/ratelimit resets its counter each %s",
			interval, source.unit)
	}
	if perSecond > quota.MaxCallRate {
		c.note(
			object,
			"several nodes count approximately while a node gets more than %v calls a second for one counter",
			quota.MaxCallRate,
		)
	}
}

// setShared translates share_threshold, which applies to all limits below its descriptor.
func (c *converter) setShared(l *routetable.Limit, path []*descriptor) {
	shared := &l.Descriptor.Shared
	for _, d := range path {
		if d.shareThreshold && d.isPattern() && !slices.Contains(*shared, d.entry()) {
			*shared = append(*shared, d.entry())
		}
	}
	for _, d := range path {
		if !d.shareThreshold && slices.Contains(*shared, d.entry()) {
			c.note("limit/"+l.Name, "share_threshold applies to each entry %q, although only one of them has it",
				d.entry())
		}
	}
}

// noteUntranslated reports the keys of d that have no equivalent.
func (c *converter) noteUntranslated(object string, d *descriptor) {
	hasRate := d.limit != nil && d.limit.unit != ""
	for _, n := range []struct {
		applies bool
		text    string
	}{
		{d.shadowMode && !hasRate, "shadow_mode is ignored, as envoyproxy/ratelimit applies it only to a rate in the same descriptor"},
		{d.quotaMode, "quota_mode is not converted: a call over this limit is rejected, even if it is within another quota"},
		{d.detailedMetric, "detailed_metric is not converted: metrics are per limit, and `meshgw limits show` lists the busiest values"},
		{d.valueToMetric, "value_to_metric is not converted: metrics are per limit, and `meshgw limits show` lists the busiest values"},
		{d.metadata, "metadata is not converted: responses have no dynamic metadata"},
		{strings.Contains(d.key, "*"), "* in a key is not a wildcard here: only values can be patterns"},
	} {
		if n.applies {
			c.note(object, "%s", n.text)
		}
	}
	for _, text := range d.ignored {
		c.note(object, "%s", text)
	}
}
