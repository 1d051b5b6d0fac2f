package combinations

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// knownChange is an intended difference to the previous release.
type knownChange struct {
	sentence string // in the newest section of docs/upgrade.md

	routes, request string   // regular expressions that the route file, as JSON, and the request must contain
	statusBefore    string   // empty means any status
	aspects         []string // that may differ; nil means all
}

// knownChanges is emptied after each release.
func knownChanges() []knownChange {
	return []knownChange{{
		sentence: "removes the sticky cookie again",
		routes:   `"remove":\[[^\]]*"set-cookie".*"sticky"`,
		aspects:  []string{"response header set-cookie"},
	}, {
		sentence: "A character class that lists `%` also matches",
		routes:   `"path_regex":"[^"]*%`,
		request:  `%40`,
	}, {
		sentence:     "now goes to the route of the path without its parameters",
		request:      `;`,
		statusBefore: "400",
	}, {
		sentence: "no longer reaches a path that `exclude` keeps from an upstream",
		routes:   `"exclude"`,
		request:  `;|%0A`,
	}, {
		sentence: "no longer changes the `Content-Type` of the gateway's own errors",
		routes:   `"response_headers":\{"set":\{[^}]*"content-type"`,
		aspects:  []string{"response header content-type"},
	}, {
		sentence: "A `Vary` that a route sets keeps `Accept-Encoding`",
		routes:   `"files".*"vary"`,
		aspects:  []string{"response header vary"},
	}, {
		sentence: "the upstream gets only the value of the first method",
		routes:   `"satisfy":"all"`,
		aspects:  []string{application + " header x-auth-user"},
	}}
}

func (k knownChange) appliesTo(d difference) bool {
	return (k.statusBefore == "" || k.statusBefore == d.before["status"]) && slices.ContainsFunc(d.changed(), k.allows) &&
		regexp.MustCompile(k.request).MatchString(d.request) && regexp.MustCompile(k.routes).MatchString(d.routes)
}

func (k knownChange) allows(aspect string) bool {
	return k.aspects == nil || slices.Contains(k.aspects, aspect)
}

// unexplained returns the aspects of a difference that no known change covers.
func unexplained(d difference) []string {
	rest := d.changed()
	for _, change := range knownChanges() {
		if change.appliesTo(d) {
			rest = slices.DeleteFunc(rest, change.allows)
		}
	}
	return rest
}

func TestTheUpgradeGuideDescribesEveryKnownChange(t *testing.T) {
	guide, err := os.ReadFile("../../../docs/upgrade.md")
	if err != nil {
		t.Fatal(err)
	}
	newest := strings.Split(string(guide), "\n## To ")[1]
	for _, change := range knownChanges() {
		if !strings.Contains(newest, change.sentence) {
			t.Errorf("the newest section of docs/upgrade.md does not say %q", change.sentence)
		}
	}
}
