package routetable

import (
	"slices"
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
			v.errorf(
				at+".name",
				"expected a name of up to %d letters, digits, dots, dashes and underscores, got %q",
				MaxName,
				part.Name,
			)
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
		v.gatheredGroups(r, at+".path", part.Path)
	}
	v.rejectForwardingKeys(r, "gather", "set it on the routes that serve the gathered paths")
}

// gatheredGroups warns of a $1 in the path of a part that is not replaced. It is no error, because such a path is
// valid with a literal dollar sign.
func (v *validator) gatheredGroups(r *Route, field, path string) {
	groups := parsePartTemplate(path).groups()
	if len(groups) == 0 {
		return
	}
	switch highest, has := slices.Max(groups), r.sharedGroups(); {
	case has == 0:
		v.warnf(
			warnLiteralGroup,
			field,
			"$%d is not replaced: that needs a path_regex with groups, and the same path_regex in every match",
			highest,
		)
	case highest > has:
		v.warnf(
			warnLiteralGroup,
			field,
			"no group in this path is replaced: $%d refers to group %d of path_regex, which has %d",
			highest,
			highest,
			has,
		)
	}
}
