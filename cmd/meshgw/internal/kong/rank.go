package kong

import (
	"cmp"
	"slices"
	"strings"
)

// rank is the priority of a route in Kong. The first number that differs decides, and the
// higher one wins.
type rank [10]float64

func (r rank) compare(o rank) int { return slices.Compare(r[:], o[:]) }

// rank returns the priority of a route in the Kong version of the file. Kong 2 also
// compares which kinds of conditions two routes have, Kong 3 only how many.
func (i *importer) rank(r *route, path string) rank {
	pattern := strings.HasPrefix(path, "~") || (i.doc.isOld() && strings.ContainsFunc(path, isSpecial))
	hosts := len(r.Hosts) > 0
	headers := len(r.Headers) > 0
	paths := path != ""
	methods := len(r.Methods) > 0
	snis := len(r.SNIs) > 0
	kinds := oneIf(hosts) + oneIf(headers) + oneIf(paths) + oneIf(methods) + oneIf(snis)
	plain := oneIf(hosts && !slices.ContainsFunc(r.Hosts, func(h string) bool { return strings.Contains(h, "*") }))
	length := float64(len(path))
	priority := 0.0
	if pattern {
		length = 0
		priority = float64(r.RegexPriority)
	}
	age := cmp.Or(-r.CreatedAt, 0)
	if i.doc.isOld() {
		which := 16*oneIf(hosts) + 8*oneIf(headers) + 4*oneIf(paths) + 2*oneIf(methods) + oneIf(snis)
		return rank{0, kinds, which, plain, oneIf(pattern), float64(len(r.Headers)), priority, length, age}
	}
	kinds += oneIf(len(r.Sources) > 0) + oneIf(len(r.Destinations) > 0)
	return rank{0, kinds, plain, float64(len(r.Headers)), oneIf(pattern), priority, length, age}
}

func oneIf(yes bool) float64 {
	if yes {
		return 1
	}
	return 0
}
