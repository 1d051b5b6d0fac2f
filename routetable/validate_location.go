package routetable

import (
	"regexp"
	"strings"

	"github.com/meshgw/meshgw/routetable/check"
)

const schemePattern = `[a-zA-Z][a-zA-Z0-9+.-]*:`

var (
	bareScheme = regexp.MustCompile(`^` + schemePattern + `//$`)

	// pathOrURL matches a path, or a URL with a host. The scheme of the URL is optional.
	pathOrURL = regexp.MustCompile(`^(/|/[^/].*|(` + schemePattern + `)?//[^/@]+(/.*)?)$`)
)

func (v *validator) responseLocation(rules []LocationRule) {
	if !v.Bounded("response_location", len(rules)) {
		return
	}
	for i, rule := range rules {
		at := check.Element("response_location", i)
		from, isFromValid := v.locationText(at+".from", rule.From)
		to, isToValid := v.locationText(at+".to", rule.To)
		switch {
		case !isFromValid || !isToValid:
		case bareScheme.MatchString(from) != bareScheme.MatchString(to):
			v.errorf(at, "a scheme without a host, such as http://, can only replace another such scheme")
		case strings.HasSuffix(from, "/") && !strings.HasSuffix(to, "/"):
			v.errorf(at+".to", "must end in a slash, because from does")
		}
	}
}

// locationText checks one text of a rule. It returns the text with sample values, and false after an error.
func (v *validator) locationText(field, text string) (sample string, ok bool) {
	if len(text) > check.MaxText {
		v.errorf(field, "expected at most %d bytes, got %d", check.MaxText, len(text))
		return "", false
	}
	parts, sample, err := parseTemplate(text, locationVariables())
	if err != nil {
		v.errorf(field, "%v", err)
		return "", false
	}
	samples := map[Variable]string{
		RequestScheme:    "https",
		RequestHost:      "example.com",
		RequestPort:      "443",
		RequestAuthority: "example.com",
	}
	var filled strings.Builder
	for _, p := range parts {
		filled.WriteString(p.Text + samples[p.Variable])
	}
	sample += filled.String()
	v.foreignVariables(field, text, locationVariables())
	isForbidden := func(c rune) bool { return c <= ' ' || c > '~' || strings.ContainsRune(`?#\`, c) }
	hasKnownForm := pathOrURL.MatchString(sample) || bareScheme.MatchString(sample)
	if !hasKnownForm || strings.ContainsFunc(sample, isForbidden) {
		v.errorf(
			field,
			"expected a path, a URL or a scheme, such as /app/, http://app:8080/ or http://, "+
				"percent-encoded and without a query or a pattern, got %q",
			text,
		)
		return "", false
	}
	return sample, true
}
