package traefik

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// maxMiddlewares bounds the middlewares of a router, because chains can refer to each other.
const maxMiddlewares = 100

// localName returns the name in a reference to an object of the Docker provider. Other references keep their provider.
func localName(reference string) string {
	return strings.TrimSuffix(strings.ToLower(strings.TrimSpace(reference)), "@docker")
}

// resolve returns the middlewares of a container's router in order, with each chain replaced by its members. After an
// error, it returns the middlewares that come before the fault.
func (t *translator) resolve(c *container, references []string) (all []definition, err error) {
	for count := 0; len(references) > 0; count++ {
		if count == maxMiddlewares {
			return all, fmt.Errorf(
				"the router has more than %d middlewares, or a chain contains itself",
				maxMiddlewares,
			)
		}
		d, err := t.findMiddleware(c, localName(references[0]))
		if err != nil {
			return all, err
		}
		references = references[1:]
		if _, isChain := d.options["chain.middlewares"]; !isChain || len(d.options) > 1 {
			all = append(all, d)
			continue
		}
		members := maps.Clone(d.options).takeList("chain.middlewares")
		for i, member := range members {
			if d.owner == nil && !strings.Contains(member, "@") {
				members[i] += fileSuffix
			}
		}
		references = append(members, references...)
	}
	return all, nil
}

// findMiddleware prefers the container's own definition, so that a stopped or outdated container keeps its own guard.
func (t *translator) findMiddleware(c *container, name string) (definition, error) {
	if strings.HasSuffix(name, fileSuffix) {
		o, err := t.settings.File.find(middlewareSection, name)
		return definition{name: name, options: o}, err
	}
	all := current(t.middlewares[name])
	if own, ok := c.middlewares[name]; ok {
		if !c.IsReady || c.Container != c.service.Newest {
			all = nil
		}
		all = append([]definition{{name, own, c}}, all...)
	}
	if len(all) == 0 {
		return definition{}, fmt.Errorf("the middleware %s is not defined by a container's labels", name)
	}
	if all[0].owner.isMisspelt {
		return definition{}, fmt.Errorf(
			"the middleware %s belongs to the container %s, which has a wrong label",
			name,
			all[0].owner.Name,
		)
	}
	for _, other := range all[1:] {
		if !other.owner.isMisspelt && !maps.Equal(other.options, all[0].options) {
			return definition{}, fmt.Errorf(
				"the containers %s and %s define the middleware %s differently",
				all[0].owner.Name,
				other.owner.Name,
				name,
			)
		}
	}
	return all[0], nil
}

// hasType reports whether a middleware has options of only these types.
func (d *definition) hasType(types ...string) bool {
	for kind := range d.options.split() {
		if !slices.Contains(types, kind) {
			return false
		}
	}
	return true
}

// guardsOf returns the names of the middlewares that can reject a request. It takes the results of resolve. A fault
// counts as a guard, because the missing middleware may be one.
func guardsOf(middlewares []definition, fault error) (guards []string) {
	for _, d := range middlewares {
		neverRejects := d.hasType(
			"addprefix", "buffering", "compress", "headers", "redirectregex", "redirectscheme",
			"replacepath", "replacepathregex", "retry", "stripprefix",
		)
		if !neverRejects {
			guards = append(guards, d.name)
		}
	}
	if fault != nil {
		guards = append(guards, fault.Error())
	}
	return guards
}

// lacksAny reports whether one of the wanted guards is missing from guards.
func lacksAny(guards, wanted []string) bool {
	return slices.ContainsFunc(wanted, func(name string) bool { return !slices.Contains(guards, name) })
}
