package combinations

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/test/repo"
)

// knownChange is an intended difference to the previous release.
type knownChange struct {
	sentence string // in the newest section of CHANGELOG.md

	routes, request string   // regular expressions that the route file, as JSON, and the request must contain
	statusBefore    string   // empty means any status
	aspects         []string // that may differ; nil means all
}

// knownChanges is emptied after each release.
func knownChanges() []knownChange {
	return []knownChange{}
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

func TestTheChangelogDescribesEveryKnownChange(t *testing.T) {
	changelog := repo.Read(t, "CHANGELOG.md")
	newest := strings.Split(string(changelog), "\n## [")[1]
	for _, change := range knownChanges() {
		if !strings.Contains(newest, change.sentence) {
			t.Errorf("the newest section of CHANGELOG.md does not say %q", change.sentence)
		}
	}
}
