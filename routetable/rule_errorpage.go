package routetable

import (
	"cmp"
	"slices"
	"strconv"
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
	ContentType string
	Body        []Part

	Upstream       string      // the upstream that has the page, or "" if the page is Body
	RequestHeaders *HeaderEdit // for Upstream; may be nil
	UsePageStatus  bool
	Status         int // replaces the status of the error unless it is zero
}

// ErrorPage returns the first page of r that matches an error of the gateway, or nil.
func (r *CompiledRoute) ErrorPage(status int, reason string) *CompiledPage {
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
		out = append(out, CompiledPage{
			spec:           p,
			ContentType:    cmp.Or(p.ContentType, "text/html; charset=utf-8"),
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
