package combinations

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/test/repo"
)

// exception is documented behaviour that breaks a rule. It is never a fault that waits to be fixed.
type exception struct {
	rule     string
	entries  []string // a combination must have all of them
	page     string   // in docs
	sentence string
}

func exceptions() []exception {
	const authHeaders = "The auth service gets the client's own values of all headers, because one of them may be the credential."
	const onlyWholeBodies = "gRPC and gRPC-Web calls get 415, and upgrades such as WebSocket get 403"
	return []exception{
		{ruleEffect + "grpc", []string{"grpc", "forward-send-body"}, "forward-auth.md", onlyWholeBodies},
		{ruleEffect + "grpc-web", []string{"grpc-web", "forward-send-body"}, "forward-auth.md", onlyWholeBodies},
		{ruleEffect + "websocket", []string{"websocket", "forward-send-body"}, "forward-auth.md", onlyWholeBodies},
		{ruleForgedAtAuth, []string{"forward-send-body"}, "forward-auth.md", authHeaders},
		{ruleForgedAtAuth, []string{"forward"}, "forward-auth.md", authHeaders},
		{ruleForgedAtAuth, []string{"forward-ext-authz"}, "forward-auth.md", authHeaders},
		{ruleForgedAtAuth, []string{"forward-login-url"}, "forward-auth.md", authHeaders},
		{ruleEffect + "tls-ask", []string{"tls-ask", "trial"}, "customer-domains.md", "takes effect only when the rollout is promoted"},
		{ruleOwnContent, []string{"remove-cookies", "cache"}, "cache.md", "Cookies that `ignore_cookies` or `request_headers` removes do not count"},
	}
}

func (e exception) covers(f finding) bool {
	return e.rule == f.rule && !slices.ContainsFunc(e.entries, func(name string) bool { return !f.uses(name) })
}

func TestTheManualDescribesEveryException(t *testing.T) {
	for _, e := range exceptions() {
		page, err := os.ReadFile(repo.Path(t, "docs", e.page))
		if err != nil {
			t.Fatal(err)
		}
		if !strings.Contains(string(page), e.sentence) {
			t.Errorf("docs/%s no longer says %q, which allows %v to break the rule %q", e.page, e.sentence, e.entries, e.rule)
		}
	}
}

// checkExceptionsOccur fails the test for each exception that none of the findings needs.
func checkExceptionsOccur(t *testing.T, findings []finding) {
	t.Helper()
	for _, e := range exceptions() {
		if !slices.ContainsFunc(findings, e.covers) {
			t.Errorf("%v no longer breaks the rule %q: remove the exception", e.entries, e.rule)
		}
	}
}
