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
	var identityHeaders []string
	for _, name := range []string{"claimed-user", "x-auth-user", "x-login-user", "x-subject", "x-token-user", "x-user"} {
		for _, separator := range []string{"-", ".", "~"} {
			identityHeaders = append(identityHeaders, "application header "+strings.ReplaceAll(name, "-", separator))
		}
	}
	return []knownChange{
		{
			sentence: "An open route passed on a client's `Remote-User`",
			routes:   `"auth"`,
			request:  `;jsessionid=`,
			aspects:  identityHeaders,
		},
		{
			// The manual's two routes have different services, but the comparison gives them the same one.
			sentence: "A route below a protected path made that path public without a warning",
			routes:   `"name":"oauth2"`,
			aspects:  []string{"refusal bypassed"},
		},
	}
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
