package match_test

import (
	"regexp"
	"testing"

	"github.com/meshgw/meshgw/routetable/canonical"
	"github.com/meshgw/meshgw/routetable/match"
)

// shortPaths returns all canonical paths of up to six characters from a small alphabet.
func shortPaths() (paths []string) {
	for queue := []string{"/"}; len(queue) > 0; queue = queue[1:] {
		if canonical.IsPath(queue[0]) {
			paths = append(paths, queue[0])
		}
		if len(queue[0]) < 6 {
			for _, c := range "abB./" {
				queue = append(queue, queue[0]+string(c))
			}
		}
	}
	return paths
}

func TestTheSearchAgreesWithTryingAllShortPaths(t *testing.T) {
	t.Parallel()
	patterns := []string{`/a(/.*)?`, `/.*\.a/?`, `/.*\.(b|ab)`, `(?i)/B.*`, `^/a\b.*$`, `/[^/]+`, `.*/\..*`, `/(?:a|b)(?:$|/).*`, `/a{2,3}`, `/a//b`}
	compiled := map[string]*regexp.Regexp{}
	for _, pattern := range patterns {
		compiled[pattern] = regexp.MustCompile("^(?:" + pattern + ")$")
	}
	paths := shortPaths()
	for i, first := range patterns {
		for _, second := range patterns[i:] {
			for _, forbidden := range patterns {
				fits := func(path string) bool {
					return compiled[first].MatchString(path) && compiled[second].MatchString(path) && !compiled[forbidden].MatchString(path)
				}
				got, isCertain := new(match.PathSearch).Find([]string{first, second}, []string{forbidden})
				if !isCertain || (got != "" && !fits(got)) {
					t.Fatalf("%s and %s without %s: got %q (certain: %t)", first, second, forbidden, got, isCertain)
				}
				for _, path := range paths {
					if (got == "" || len(path) < len(got)) && fits(path) {
						t.Fatalf("%s and %s without %s: got %q, want %s", first, second, forbidden, got, path)
					}
				}
			}
		}
	}
}

func TestASearchWithTooManyStatesIsGivenUp(t *testing.T) {
	t.Parallel()
	if got, isCertain := new(match.PathSearch).Find([]string{`/.*a.{30}`}, []string{`/.*a.{30}`}); got != "" || isCertain {
		t.Errorf("got %q (certain: %t), want no result", got, isCertain)
	}
}
