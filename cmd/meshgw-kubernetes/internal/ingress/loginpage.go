package ingress

import (
	"fmt"
	"net/url"
	"slices"
	"strings"
)

const (
	defaultLoginParameter = "rd"

	// spareLoginParameter gets the URL of the request if auth-signin gives the usual parameter a fixed value. The gateway
	// always sends that URL, and login pages ignore a parameter that they do not know.
	spareLoginParameter = "requested_url"
)

// loginPage returns the URL of a login page, and the parameter that gets the URL of the request.
func (t *translation) loginPage(text, parameter string) (page, name string, err error) {
	text = strings.NewReplacer(
		"$scheme://", "https://",
		"$http_host", "$host",
		"$best_http_host", "$host",
		"$request_method", "GET",
	).Replace(text)
	page, query, _ := strings.Cut(text, "?")
	for _, origin := range []string{"https://$host/", "http://$host/"} {
		if path, isHere := strings.CutPrefix(page, origin); isHere {
			page = "/" + path
		}
	}
	var kept []string
	for part := range strings.SplitSeq(query, "&") {
		key, value, _ := strings.Cut(part, "=")
		switch {
		case strings.HasSuffix(value, "request_uri") || strings.HasSuffix(value, "target_url"): // the gateway adds it
			parameter = key
			if !t.isRequestedURL(value) {
				t.of.tell("auth-signin", "the parameter %s gets the URL of the request instead of %s", key, value)
			}
		case part != "":
			kept = append(kept, part)
		}
	}
	if slices.ContainsFunc(kept, func(part string) bool { return strings.HasPrefix(part+"=", parameter+"=") }) {
		parameter = spareLoginParameter
	}
	if len(kept) > 0 {
		page += "?" + strings.Join(kept, "&")
	}
	if len(t.server.aliases) == 0 && !strings.HasPrefix(t.server.host, "*") {
		page = strings.ReplaceAll(page, "$host", t.server.host)
	}
	if strings.Contains(page, "$") {
		return "", "", fmt.Errorf(
			"only the URL of the request is replaced there, and $host if the host has a single name, got %q",
			text,
		)
	}
	if parameter == defaultLoginParameter {
		parameter = ""
	}
	return page, parameter, nil
}

// isRequestedURL reports whether a value that ends with the variable for the request's path has nothing before that
// variable, or only the request's own scheme and host.
func (t *translation) isRequestedURL(value string) bool {
	before, _ := url.QueryUnescape(value[:max(0, strings.LastIndexByte(value, '$'))])
	_, host, _ := strings.Cut(before, "//")
	return before == "" || host == "$host" || host == t.server.host
}
