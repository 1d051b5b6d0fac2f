package routetable

import (
	"cmp"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/meshgw/meshgw/routetable/check"
)

// The values of ErrorPage.Source. The empty value means fromGateway.
const (
	fromGateway  = "gateway"
	fromUpstream = "upstream"
	fromAny      = "any"
)

// MonthUsedUp is the reason for a rejection that lasts until a monthly quota starts again. Its error code is
// quota_exceeded, so the error pages for that code match it too.
const MonthUsedUp = "month_used_up"

func (p *ErrorPage) isForGateway() bool  { return p.Source != fromUpstream }
func (p *ErrorPage) isForUpstream() bool { return p.Source == fromUpstream || p.Source == fromAny }

// CompiledPage is a compiled ErrorPage.
type CompiledPage struct {
	spec        *ErrorPage
	ContentType string // empty if the extension of File decides
	Body        []Part
	File        string // the absolute path of the page, or ""

	Upstream       string      // the upstream that has the page, or ""
	RequestHeaders *HeaderEdit // for Upstream; may be nil
	UsePageStatus  bool
	Status         int // replaces the status of the error unless it is zero
}

// IsInline reports whether the page is Body.
func (p *CompiledPage) IsInline() bool { return p.Upstream == "" && p.File == "" }

// ErrorPage returns the first page of r that matches an error of the gateway, or nil.
//
// A stopped service gives 502 until its circuit breakers open, and then 503. The page for 502 therefore also serves that
// 503, unless another page matches it.
func (r *CompiledRoute) ErrorPage(status int, reason string) *CompiledPage {
	page := r.gatewayErrorPage(status, reason)
	if page == nil && (reason == "circuit_open" || reason == "no_healthy_upstream") {
		return r.gatewayErrorPage(502, "")
	}
	return page
}

func (r *CompiledRoute) gatewayErrorPage(status int, reason string) *CompiledPage {
	for i := range r.errorPages {
		if p := &r.errorPages[i]; p.spec.isForGateway() && p.isFor(status, reason) {
			return p
		}
	}
	return nil
}

// UpstreamErrorPage returns the first page of r that matches the status of an upstream's response, or nil.
func (r *CompiledRoute) UpstreamErrorPage(status int) *CompiledPage {
	if status < 400 {
		return nil
	}
	for i := range r.errorPages {
		if p := &r.errorPages[i]; p.spec.isForUpstream() && p.isFor(status, "") {
			return p
		}
	}
	return nil
}

// HasErrorPages reports whether r has any error page.
func (r *CompiledRoute) HasErrorPages() bool { return len(r.errorPages) > 0 }

// HasUpstreamErrorPages reports whether r has a page for the responses of upstreams.
func (r *CompiledRoute) HasUpstreamErrorPages() bool {
	return slices.ContainsFunc(r.errorPages, func(p CompiledPage) bool { return p.spec.isForUpstream() })
}

func (p *CompiledPage) isFor(status int, reason string) bool {
	return len(p.spec.On) == 0 || slices.ContainsFunc(p.spec.On, func(word string) bool {
		isReason := word == reason || (word == "quota_exceeded" && reason == MonthUsedUp)
		return isReason || word == strconv.Itoa(status) || word == strconv.Itoa(status/100)+"xx"
	})
}

func compileErrorPages(pages []ErrorPage) []CompiledPage {
	var out []CompiledPage
	for i := range pages {
		p := &pages[i]
		body, plain, _ := parseTemplate(p.Body, pageVariables())
		if body == nil {
			body = []Part{{Text: plain}}
		}
		contentType := p.ContentType
		if p.File == "" {
			contentType = cmp.Or(contentType, "text/html; charset=utf-8")
		}
		out = append(out, CompiledPage{
			spec:           p,
			ContentType:    contentType,
			File:           p.File,
			Body:           body,
			Upstream:       p.Upstream,
			RequestHeaders: compilePageHeaders(p.RequestHeaders),
			UsePageStatus:  p.UsePageStatus,
			Status:         p.Status,
		})
	}
	return out
}

func compilePageHeaders(ops *HeaderOps) *HeaderEdit {
	if ops == nil {
		return nil
	}
	edit := &HeaderEdit{Set: sortedFields(ops.Set), Add: sortedFields(ops.Add), Remove: lowerCased(ops.Remove)}
	for _, fields := range [][]Field{edit.Set, edit.Add} {
		for i := range fields {
			fields[i].Parts, fields[i].Value, _ = parseTemplate(fields[i].Value, pageRequestVariables())
		}
	}
	return edit.withAliases().protectIdentities()
}

// errorPageKeywords returns what an error page can be for: a class of statuses, a status or an
// error code as in x-meshgw-error. Errors that occur before a route is found are not among
// them.
func errorPageKeywords() []string {
	return []string{
		"4xx", "5xx", "400", "401", "402", "403", "408", "413", "421", "429", "502", "503", "504", "508",
		"bad_request", "too_large", "denied", "unauthenticated", "quota_exceeded", "concurrency_exceeded", "overloaded",
		"no_healthy_upstream", "circuit_open", "pending_full", "connect_failure", "upstream_timeout", "upstream_reset",
		"redirect_loop", "file_not_found", "file_unreadable", "login_failed", "plan_not_allowed", "tenant_suspended",
		"no_upstream_for_tenant", "scope_not_allowed", "model_not_found", "no_credits", MonthUsedUp,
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
			choice{"file", p.File != ""},
			choice{"content_type", p.ContentType != ""},
			choice{"status", p.Status != 0},
		)
		v.headerOpsWith(at+".request_headers", p.RequestHeaders, pageRequestVariables())
		return
	}
	if p.RequestHeaders != nil || p.UsePageStatus {
		v.errorf(at, "request_headers and use_page_status need an upstream that serves the page")
	}
	if p.File != "" {
		v.atMostOne(at, choice{"file", true}, choice{"body", p.Body != ""})
		if !path.IsAbs(p.File) || path.Clean(p.File) != p.File || p.File == "/" {
			v.errorf(at+".file", "expected the absolute path of a file, such as /srv/www/50x.html, got %q", p.File)
		}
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
