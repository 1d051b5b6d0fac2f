package kong

import (
	"fmt"
	"slices"
)

// Kong and meshgw choose differently if a request matches several routes. Kong takes the
// route with the most kinds of conditions. meshgw compares hosts first, then paths. For
// requests where the choice differs, a rule is added that has the conditions of both routes
// and the action of the one that Kong chooses. Because it has more conditions, meshgw
// prefers it.

// maxAdded limits the number of added rules.
const maxAdded = 20_000

// order holds the state of this work.
type order struct {
	*importer
	index     *ruleIndex
	added     map[string]bool // keys of the added rules
	queue     []*rule         // all rules, the added ones included
	compared  int             // number of rules in queue that were compared with all before them
	ruleLimit int             // maximum length of queue
}

// inKongsOrder adds rules, so that meshgw chooses the same route as Kong for every request.
func (i *importer) inKongsOrder(rules []*rule) ([]*rule, error) {
	orderPatterns(rules)
	rules = append(rules, partialSegmentRules(rules)...)
	slices.SortStableFunc(rules, func(a, b *rule) int { return width(a.hosts) - width(b.hosts) })
	o := &order{
		importer:  i,
		index:     newIndex(),
		added:     map[string]bool{},
		queue:     rules,
		ruleLimit: len(rules) + maxAdded,
	}
	o.resolveAll(len(rules))
	for _, r := range slices.Clone(o.queue) {
		o.addWithoutSlash(r)
	}
	o.resolveAll(0)
	if len(o.queue) > o.ruleLimit {
		return nil, fmt.Errorf("the routes overlap in more than %d ways: import them in parts", maxAdded)
	}
	return o.activeRules(), nil
}

// activeRules returns the rules that get any requests.
func (o *order) activeRules() (all []*rule) {
	answers := map[*action]bool{}
	for _, r := range o.queue {
		if !r.superseded && !r.approximate {
			all = append(all, r)
			answers[r.action] = true
		}
	}
	for _, r := range o.queue {
		if r.superseded && !answers[r.action] {
			o.note(r.object, "not imported: in Kong other routes get all of its requests")
		}
	}
	return all
}

// resolveAll compares each rule with all before it. The first sorted rules are sorted from
// wide to narrow hosts, so they need no comparison with narrower ones.
func (o *order) resolveAll(sorted int) {
	for ; o.compared < len(o.queue) && len(o.queue) <= o.ruleLimit; o.compared++ {
		r := o.queue[o.compared]
		for _, other := range o.index.overlapping(r, o.compared >= sorted) {
			if kongPrefers(other, r) {
				o.resolve(other, r)
			} else {
				o.resolve(r, other)
			}
		}
		o.index.add(r)
	}
}

// kongPrefers reports whether Kong chooses a over b. If Kong does not define it, an approximate rule
// is preferred, since it becomes no route that others could replace, and then the more guarded one.
func kongPrefers(a, b *rule) bool {
	if order := a.rank.compare(b.rank); order != 0 {
		return order > 0
	}
	if a.ambiguous != b.ambiguous {
		return a.ambiguous
	}
	if a.approximate != b.approximate {
		return a.approximate
	}
	if a.action == b.action {
		return a.path.kind == exactly // only the rule for / differs
	}
	return b.moreOpenThan(a) && !a.moreOpenThan(b)
}

// resolve makes sure that requests which match both rules get the action of a, because Kong
// prefers it.
func (o *order) resolve(a, b *rule) {
	undecided := a.action != b.action && a.rank.compare(b.rank) == 0
	switch {
	case a.superseded, b.superseded, b.approximate, a.sameEffect(b):
		return
	case (a.approximate || undecided) && !b.moreOpenThan(a):
		return
	}
	undecided = undecided && a.moreOpenThan(b)
	hosts := contestedHosts(a, b)
	if a.approximate || undecided {
		hosts = sharedHosts(a.hosts, b.hosts)
	}
	if len(hosts) == 0 {
		return
	}
	x := a.and(b, hosts)
	switch {
	case undecided:
		x.closed = true
		x.ambiguous = true
		o.noteClosed(
			b.object,
			" to some requests",
			"they also match route "+a.title+", Kong does not define which of the two gets them, and these accept different clients",
		)
	case a.path.partialSegment != "" && !x.cannotStrip(): // x treats these paths as Kong does
	case a.path.partialSegment != "":
		x.closed = true
		o.noteClosed(
			a.object,
			" to paths that continue the last segment, as /a-x does for /a",
			"in Kong they match this route, but in meshgw they would match the more open route "+b.title+"; if they belong there, delete route "+a.title+"-closed-for-"+b.title,
		)
	case a.approximate:
		x.closed = true
		o.noteClosed(
			b.object,
			" to some requests",
			"they may be for route "+a.title+", which has stricter access rules",
		)
	case x.cannotStrip() && !b.moreOpenThan(a):
		o.note(b.object, "gets requests that route %s gets in Kong: they match both", a.title)
		return
	case x.cannotStrip():
		x.closed = true
		o.noteClosed(
			a.object,
			" to some requests",
			"they also match route "+b.title+", and meshgw cannot strip their path",
		)
	}
	x.nameSuffix = "-before-" + b.title
	if x.closed && !a.closed {
		x.nameSuffix = "-closed-for-" + b.title
	}
	if b.comparePrecedence(x) == 0 {
		o.replace(b, x)
	}
	o.add(a, x)
}

// sameEffect reports whether both rules have the same effect: they are of the same route and
// change the path in the same way.
func (r *rule) sameEffect(o *rule) bool {
	alike := r.takenFromPath() == o.takenFromPath()
	if r.action != o.action || r.ambiguous {
		return false
	}
	areEquallyExact := (r.path.kind == exactly) == (o.path.kind == exactly)
	return r.closed || (alike && areEquallyExact)
}

// add adds x, which is a with more conditions, unless an equal rule exists.
func (o *order) add(a, x *rule) {
	if key := x.key(); !o.added[key] && (a.approximate || key != a.key()) {
		o.added[key] = true
		o.queue = append(o.queue, x)
	}
}

// contestedHosts returns the hosts of b for which meshgw would prefer b over a.
func contestedHosts(a, b *rule) (hosts []string) {
	first := b.comparePrecedence(a) <= 0
	for _, h := range hostsOrAny(b.hosts) {
		isBeatenByH := func(g string) bool {
			if h == g {
				return first
			}
			return isWithin(h, g)
		}
		if slices.ContainsFunc(hostsOrAny(a.hosts), isBeatenByH) {
			hosts = append(hosts, h)
		}
	}
	return hosts
}

// replace removes from b the requests that x matches, because both would have the same
// precedence in meshgw.
func (o *order) replace(b, x *rule) {
	if b.path.kind == byPrefix && len(x.path.text) > len(b.path.text) && len(b.path.text) > 1 {
		// Here x is for /a/, and b is for /a.
		at := *b
		at.hosts = x.hosts
		at.path = exactPath(b.path.text)
		o.queue = append(o.queue, &at)
	}
	methods := slices.DeleteFunc(slices.Clone(b.methods), func(m string) bool { return slices.Contains(x.methods, m) })
	if len(methods) > 0 {
		rest := *b
		rest.hosts = x.hosts
		rest.methods = methods
		o.queue = append(o.queue, &rest)
	}
	hosts := slices.DeleteFunc(slices.Clone(hostsOrAny(b.hosts)), func(h string) bool {
		return slices.Contains(hostsOrAny(x.hosts), h)
	})
	b.superseded = len(hosts) == 0
	if len(b.hosts) > 0 {
		b.hosts = hosts
	}
}
