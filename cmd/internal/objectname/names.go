// Package objectname generates names for the objects of a route file that is converted from another
// gateway's configuration.
package objectname

import (
	"strconv"
	"strings"

	"github.com/meshgw/meshgw/routetable"
)

// Names is the set of names in use for one kind of object.
type Names map[string]bool

// Take returns a valid and unused name that is similar to wanted.
func (n Names) Take(wanted string) string {
	base := strings.Map(func(r rune) rune {
		if r == '.' || r == '_' || routetable.IsName(string(r)) {
			return r
		}
		return '-'
	}, wanted)
	base = strings.Trim(base[:min(len(base), routetable.MaxName-32)], "-._")
	if base == "" {
		base = "unnamed"
	}
	name := base
	for i := 2; n[name]; i++ {
		name = base + "-" + strconv.Itoa(i)
	}
	n[name] = true
	return name
}
