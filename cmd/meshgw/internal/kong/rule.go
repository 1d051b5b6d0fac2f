package kong

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/meshgw/meshgw/routetable"
)

// rule is a Kong route with one of its paths and one combination of header values.
type rule struct {
	*action
	hosts   []string // empty = all
	path    path
	methods []string // empty = all
	headers []routetable.NameValue
	rank    rank

	stripped         string // the part of the path that strip_path removes
	matchesWholePath bool   // the path is a pattern for the whole path, so strip_path leaves nothing

	// approximate means that Kong has further conditions which meshgw cannot express. Such a rule
	// becomes no route. It only keeps its requests away from more open routes.
	approximate bool
	closed      bool // all requests get 503
	superseded  bool // other rules get all of its requests

	ambiguous bool // closed because Kong does not define which of two routes gets the requests

	nameSuffix string // suffix for the name of a route that was added
	number     int    // position in the index
}

// match returns the match conditions apart from the hosts.
func (r *rule) match() routetable.Match {
	m := routetable.Match{Methods: r.methods, Headers: r.headers}
	r.path.set(&m)
	return m
}

// key is equal for rules with the same conditions, the same action and the same change of the path.
func (r *rule) key() string {
	return fmt.Sprintf("%p %v %q %v %+v", r.action, r.closed, r.takenFromPath(), hostsOrAny(r.hosts), r.match())
}

// takenFromPath returns what the service does not get of the path.
func (r *rule) takenFromPath() string {
	if disabled(r.route.StripPath) {
		return ""
	}
	return r.stripped
}

// overlaps reports whether a request can match both rules, apart from the hosts.
func (r *rule) overlaps(o *rule) bool {
	isShared := func(m string) bool { return slices.Contains(o.methods, m) }
	if len(r.methods) > 0 && len(o.methods) > 0 && !slices.ContainsFunc(r.methods, isShared) {
		return false
	}
	for _, h := range r.headers {
		if other, there := valueFor(h.Name, o.headers); there && !strings.EqualFold(other, h.Value) {
			return false
		}
	}
	return r.path.overlaps(o.path)
}

func valueFor(name string, headers []routetable.NameValue) (value string, there bool) {
	for _, h := range headers {
		if strings.EqualFold(h.Name, name) {
			return h.Value, true
		}
	}
	return "", false
}

// comparePrecedence orders rules of the same host by precedence in meshgw. A negative result
// means that r gets the request.
func (r *rule) comparePrecedence(o *rule) int {
	return cmp.Or(
		r.path.comparePrecedence(o.path),
		min(len(o.methods), 1)-min(len(r.methods), 1),
		len(o.headers)-len(r.headers),
	)
}

// and returns a rule with the action of r for the requests to hosts that match both rules.
func (r *rule) and(o *rule, hosts []string) *rule {
	x := *r
	x.hosts = hosts
	if slices.Equal(hosts, []string{"*"}) {
		x.hosts = nil
	}
	x.approximate = false
	x.path = r.path.and(o.path, r.approximate)
	if len(r.methods) == 0 {
		x.methods = o.methods
	} else if len(o.methods) > 0 {
		x.methods = slices.DeleteFunc(slices.Clone(r.methods), func(m string) bool {
			return !slices.Contains(o.methods, m)
		})
	}
	x.headers = slices.Clone(r.headers)
	for _, h := range o.headers {
		if _, there := valueFor(h.Name, r.headers); !there {
			x.headers = append(x.headers, h)
		}
	}
	return &x
}

// cannotStrip reports whether strip_path has to remove the part that a pattern matches, which
// meshgw cannot do.
func (r *rule) cannotStrip() bool {
	forwards := !r.closed && r.to.Upstream != ""
	matchesPart := r.path.kind == byPattern && !r.matchesWholePath
	return forwards && matchesPart && r.stripped != "" && !disabled(r.route.StripPath)
}
