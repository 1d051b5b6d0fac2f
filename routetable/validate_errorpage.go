package routetable

import (
	"slices"
	"strconv"
	"strings"

	"github.com/meshgw/meshgw/routetable/check"
)

// errorPageKeywords returns what an error page can be for: a class of statuses, a status or an
// error code as in x-meshgw-error. Errors that occur before a route is found are not among
// them.
func errorPageKeywords() []string {
	return []string{
		"4xx", "5xx", "400", "401", "403", "408", "413", "421", "429", "502", "503", "504", "508",
		"bad_request", "too_large", "denied", "unauthenticated", "quota_exceeded", "concurrency_exceeded", "overloaded",
		"no_healthy_upstream", "circuit_open", "pending_full", "connect_failure", "upstream_timeout", "upstream_reset",
		"redirect_loop", "file_not_found", "file_unreadable", "login_failed", "plan_not_allowed", "tenant_suspended",
		"no_upstream_for_tenant", MonthUsedUp,
	}
}

func (v *validator) errorPages(r *Route) {
	pages := r.ErrorPages
	keywords := errorPageKeywords()
	if r.Files != nil {
		keywords = append(keywords, "404", "405", "500")
	} else if r.AccelRedirect != nil {
		keywords = append(keywords, "404", "500")
	}
	if !v.Bounded("error_pages", len(pages)) {
		return
	}
	gatewayCovered := false
	upstreamCovered := false
	for i := range pages {
		p := &pages[i]
		at := check.Element("error_pages", i)
		v.keyword(at+".source", p.Source, fromGateway, fromUpstream, fromAny)
		v.pageConditions(at, p, keywords)
		v.pageContent(at, p)
		getsGatewayErrors := p.isForGateway() && !gatewayCovered
		getsUpstreamErrors := p.isForUpstream() && !upstreamCovered
		if !getsGatewayErrors && !getsUpstreamErrors {
			v.errorf(at, "never used: an earlier page already matches all errors")
		}
		if len(p.On) == 0 {
			gatewayCovered = gatewayCovered || p.isForGateway()
			upstreamCovered = upstreamCovered || p.isForUpstream()
		}
	}
}

// pageConditions checks the errors that a page is for. keywords has the errors that the gateway can produce on the route.
// A page may list further statuses, so that routes with different actions can share one list.
func (v *validator) pageConditions(at string, p *ErrorPage, keywords []string) {
	v.NotEmpty(at+".on", p.On)
	neverProduced := 0
	for j, word := range p.On {
		field := at + "." + check.Element("on", j)
		status, _ := strconv.Atoi(word)
		isErrorCode := len(word) == 3 && status >= 400 && status <= 599
		isStatus := word == "4xx" || word == "5xx" || isErrorCode
		switch {
		case p.isForUpstream() && isStatus, p.isForGateway() && slices.Contains(keywords, word):
		case p.isForUpstream():
			v.errorf(field, "expected a status from 400 to 599, 4xx or 5xx, got %q", word)
		case isStatus:
			neverProduced++
		default:
			v.errorf(field, "expected one of %s, got %q", strings.Join(keywords, ", "), word)
		}
	}
	if neverProduced > 0 && neverProduced == len(p.On) {
		v.warnf(
			warnNoEffect,
			at+".on",
			"the gateway itself never responds with %s on this route: for the responses of upstreams, set source to upstream or any",
			strings.Join(p.On, " or "),
		)
	}
}

func (v *validator) pageContent(at string, p *ErrorPage) {
	if p.Upstream != "" {
		v.atMostOne(
			at,
			choice{"upstream", true},
			choice{"body", p.Body != ""},
			choice{"content_type", p.ContentType != ""},
			choice{"status", p.Status != 0},
		)
		v.headerOpsWith(at+".request_headers", p.RequestHeaders, pageRequestVariables())
		return
	}
	if p.RequestHeaders != nil || p.UsePageStatus {
		v.errorf(at, "request_headers and use_page_status need an upstream that serves the page")
	}
	if p.Status != 0 {
		v.Range(at+".status", int64(p.Status), 400, 599)
	}
	if len(p.Body) > maxRespond {
		v.errorf(at+".body", "expected at most %d bytes, got %d", maxRespond, len(p.Body))
	}
	v.placeholders(at+".body", p.Body, pageVariables())
	major, minor, ok := strings.Cut(p.ContentType, "/")
	isMediaType := ok && check.IsToken(major) && minor != "" && check.IsHeaderValue(minor)
	if p.ContentType != "" && !isMediaType {
		v.errorf(
			at+".content_type",
			"expected a media type such as text/html or application/json, got %q",
			p.ContentType,
		)
	}
}
