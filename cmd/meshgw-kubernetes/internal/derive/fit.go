package derive

import (
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"github.com/meshgw/meshgw/routetable"
)

// capacity is a bound of the mesh that all namespaces share.
type capacity struct {
	name         string
	bytes, items int
}

// These bounds are slightly below the nodes' bounds, to leave room for objects that users apply directly.
var (
	listenerCapacity = capacity{"the hosts of a port", 255 << 10, 16_000}
	tableCapacity    = capacity{"the route table", 15 << 20, 80_000}
	secretCapacity   = capacity{"the secrets of the mesh", 60 << 20, 19_000}
	setCapacity      = capacity{"the endpoint sets of the mesh", 60 << 20, 48_000}
)

// usage is the part of a capacity that one item of a namespace uses.
type usage struct {
	// namespace is empty for an item of the installation itself, which always stays.
	namespace    string
	bytes, items int
}

// reason explains why an item of a namespace was left out.
func (c capacity) reason(namespace string) string {
	return fmt.Sprintf(
		"there is no room for it in %s, of which namespace %s uses more than its share",
		c.name,
		namespace,
	)
}

// exceeding returns the indexes of what must be left out for the rest to fit. The namespaces that use the most lose
// their last entries, so a namespace that stays within an equal share loses nothing.
func (c capacity) exceeding(all []usage) (indexes []int) {
	byBytes := aboveShare(all, c.bytes, func(u usage) int { return u.bytes })
	byItems := aboveShare(all, c.items, func(u usage) int { return u.items })
	for i := range all {
		if byBytes[i] || byItems[i] {
			indexes = append(indexes, i)
		}
	}
	return indexes
}

// aboveShare divides a total by max-min fairness, and marks the entries that do not fit in the share of their namespace.
func aboveShare(all []usage, total int, size func(usage) int) []bool {
	wanted := map[string]int{}
	isAbove := make([]bool, len(all))
	for _, u := range all {
		wanted[u.namespace] += size(u)
	}
	total -= wanted[""]
	delete(wanted, "")
	share := math.MaxInt
	for i, amount := range slices.Sorted(maps.Values(wanted)) {
		if equal := total / (len(wanted) - i); amount > equal {
			share = equal
			break
		}
		total -= amount
	}
	used := map[string]int{}
	for i, u := range all {
		isAbove[i] = u.namespace != "" && used[u.namespace]+size(u) > share
		if !isAbove[i] {
			used[u.namespace] += size(u)
		}
	}
	return isAbove
}

// Fit leaves out what would exceed the bounds of the mesh, and records the reasons in LeftOut. The mesh refuses a table
// that is too large as a whole, so without Fit one namespace could stop the updates of all others.
func (p *Plan) Fit() {
	for i := range p.Table.Listeners {
		p.fitListener(&p.Table.Listeners[i])
	}
	fitValues(p, "endpoint-set", p.Sets, setCapacity, func(addresses []string) int {
		return len(strings.Join(addresses, " "))
	})
	fitValues(p, "secret", p.Secrets, secretCapacity, func(content string) int { return len(content) })
	for i := range p.Table.Routes { // the mesh may still have older passwords under the same name
		r := &p.Table.Routes[i]
		for _, a := range r.Auth {
			if a.Basic != nil {
				p.fail(r, p.LeftOut[strings.Replace(a.Basic.File, "secret:", "secret/", 1)])
			}
			if secret := a.ClientSecret(); secret != "" {
				p.fail(r, p.LeftOut[strings.Replace(secret, "secret:", "secret/", 1)])
			}
		}
	}
	p.fitTable()
}

// fail makes a route reject its requests, unless why is empty.
func (p *Plan) fail(r *routetable.Route, why string) {
	if why != "" {
		*r = Failing(r)
		p.LeftOut["route/"+r.Name] = why
	}
}

// fitValues leaves out the secrets or endpoint sets that do not fit.
func fitValues[V any](p *Plan, kind string, values map[string]V, c capacity, size func(V) int) {
	names := slices.Sorted(maps.Keys(values))
	all := make([]usage, len(names))
	for i, name := range names {
		all[i] = usage{p.owners[kind+"/"+name], len(name) + size(values[name]), 1}
	}
	for _, i := range c.exceeding(all) {
		delete(values, names[i])
		p.LeftOut[kind+"/"+names[i]] = c.reason(all[i].namespace)
	}
}

// jsonSize returns the size of a part of the table, with the comma that follows it.
func jsonSize(part any) int {
	data, _ := json.Marshal(part) // the types of the table always encode
	return len(data) + 1
}
