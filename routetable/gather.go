package routetable

import (
	"strings"

	"github.com/meshgw/meshgw/routetable/canonical"
	"github.com/meshgw/meshgw/routetable/check"
)

// maxGathered is how many parts a response may have: the node makes a request for each.
const maxGathered = 16

func (v *validator) gather(r *Route) {
	if r.Gather == nil {
		return
	}
	if n := len(r.Gather); n == 0 || n > maxGathered {
		v.errorf("gather", "expected 1 to %d parts, got %d", maxGathered, n)
		return
	}
	names := map[string]bool{}
	for i, part := range r.Gather {
		at := check.Element("gather", i)
		if !IsName(part.Name) {
			v.errorf(at+".name", "expected a name of up to %d letters, digits, dots, dashes and underscores, got %q", MaxName, part.Name)
		}
		if names[part.Name] {
			v.errorf(at+".name", "duplicate name %s", part.Name)
		}
		names[part.Name] = true
		path, query, _ := strings.Cut(part.Path, "?")
		v.Path(at+".path", path)
		if _, err := canonical.ParseTarget(nil, []byte("/?"+query)); err != nil {
			v.errorf(at+".path", "the query is malformed: %q", query)
		}
	}
	v.rejectForwardingKeys(r, "gather", "the routes of its paths decide on that")
}
