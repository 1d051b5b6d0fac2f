package routetable

import (
	"strings"

	"github.com/meshgw/meshgw/routetable/canonical"
	"github.com/meshgw/meshgw/routetable/check"
)

func (v *validator) responseCookies(rules []CookieRule) {
	if !v.Bounded("response_cookies", len(rules)) {
		return
	}
	for i, rule := range rules {
		at := check.Element("response_cookies", i)
		if rule == (CookieRule{Name: rule.Name}) {
			v.errorf(at, "expected at least one of path, domain, secure, http_only and same_site")
		}
		name := strings.TrimSuffix(rule.Name, "*")
		isValid := check.IsToken(name) && !strings.Contains(name, "*") && !strings.HasPrefix(name, "~")
		if name != "" && !isValid {
			v.errorf(
				at+".name",
				"expected the name of a cookie, which can end with *, got %q. Without name, the rule applies to all cookies",
				rule.Name,
			)
		}
		v.cookieChange(at+".path", rule.Path, "a path that begins with /, without spaces or semicolons", isCookiePath)
		v.cookieChange(at+".domain", rule.Domain, "a host name without a port", isCookieDomain)
		v.keyword(at+".same_site", rule.SameSite, "lax", "strict", "none", "omit")
		if rule.SameSite == "none" && !valueOr(rule.Secure, true) {
			v.errorf(
				at+".same_site",
				"none cannot be combined with secure: false, because browsers reject such a cookie",
			)
		}
	}
}

// cookieChange checks the change of an attribute, which may be nil. want describes the values that isValid accepts.
func (v *validator) cookieChange(at string, change *CookieChange, want string, isValid func(string) bool) {
	if change == nil {
		return
	}
	if change.From != "" && !isValid(change.From) {
		v.errorf(at+".from", "expected %s, got %q", want, change.From)
	}
	if change.To != "" && !isValid(change.To) {
		v.errorf(at+".to", "expected %s, got %q", want, change.To)
	}
}

func isCookiePath(path string) bool {
	isForbidden := func(c rune) bool { return c <= ' ' || c > '~' || c == ';' }
	return strings.HasPrefix(path, "/") && len(path) <= check.MaxText && !strings.ContainsFunc(path, isForbidden)
}

func isCookieDomain(domain string) bool { return canonical.IsHost(strings.TrimPrefix(domain, ".")) }
