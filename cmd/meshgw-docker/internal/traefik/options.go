package traefik

import (
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"
)

// options are the labels of one router, service or middleware. The keys are in lower case, without the object's prefix.
type options map[string]string

// take removes an option and returns its value. The options that remain at the end are not supported.
func (o options) take(key string) string {
	value := o[key]
	delete(o, key)
	return value
}

// takeBool leaves an option in place if its value is not a boolean.
func (o options) takeBool(key string) bool {
	value, err := strconv.ParseBool(o[key])
	if err == nil || o[key] == "" {
		delete(o, key)
	}
	return value
}

func (o options) takeList(key string) (list []string) {
	for element := range strings.SplitSeq(o.take(key), ",") {
		element = strings.TrimSpace(element)
		if element != "" {
			list = append(list, element)
		}
	}
	return list
}

// takeBelow removes an option with all options below it, and returns the latter.
func (o options) takeBelow(key string) options {
	below := options{}
	delete(o, key)
	for name := range o {
		if rest, ok := strings.CutPrefix(name, key+"."); ok {
			below[rest] = o.take(name)
		}
	}
	return below
}

// takeSection is like takeBelow for a feature such as tls, and also reports whether the feature is on. As in Traefik, it
// is on if its own label is true or has no value, or if that label is missing and there are options below it.
func (o options) takeSection(key string) (below options, isOn bool) {
	value, hasLabel := o[key]
	below = o.takeBelow(key)
	if hasLabel {
		return below, value == "" || strings.EqualFold(value, "true")
	}
	return below, len(below) > 0
}

func (o options) keys() []string { return slices.Sorted(maps.Keys(o)) }

// split groups options by the first part of their keys.
func (o options) split() map[string]options {
	groups := map[string]options{}
	for key, value := range o {
		name, rest, _ := strings.Cut(key, ".")
		if groups[name] == nil {
			groups[name] = options{}
		}
		groups[name][rest] = value
	}
	return groups
}

func isTrue(text string) bool {
	value, _ := strconv.ParseBool(text)
	return value
}

// parseDuration parses a duration. As in Traefik, a number without a unit means seconds.
func parseDuration(text string) (time.Duration, error) {
	if _, err := strconv.Atoi(text); err == nil {
		text += "s"
	}
	return time.ParseDuration(text)
}
