package dataplane

import (
	"bytes"
	"slices"
	"strconv"
	"strings"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/protocol/message"
	"github.com/meshgw/meshgw/routetable"
)

const (
	altSvc      = "alt-svc"
	altSvcClear = "clear"

	// altSvcLifetime is a day, the default of RFC 7838. Clients then soon stop trying a port that was closed.
	altSvcLifetime = `"; ma=86400`
)

// altServices has the public UDP port of each listener that speaks HTTP/3. Zero means the port of the request's host.
type altServices map[string]int

// announce adds Alt-Svc to a response, in place of the upstream's header, unless the route decides about that header.
func (a *altServices) announce(x *exchange.Exchange, r *exchange.Response) {
	port, isOpen := (*a)[x.Listener]
	if !isOpen || x.Link {
		return
	}
	if x.Route != nil && decidesAltSvc(x.Route.CompiledRoute, r.Status) {
		return
	}
	value := append(make([]byte, 0, 32), altSvcClear...)
	if !r.WantsConnLogin() && !x.Attempt.Private { // NTLM and Kerberos need HTTP/1.1
		if port == 0 {
			port = portOf(x.Authority)
		}
		value = append(value[:0], `h3=":`...)
		value = append(strconv.AppendInt(value, int64(port), 10), altSvcLifetime...)
	}
	r.Fields = message.DeleteNamed(r.Fields, altSvc)
	r.Fields = message.Append(r.Fields, altSvc, value)
}

// portOf returns the port of an HTTPS authority.
func portOf(authority []byte) int {
	if _, digits, ok := bytes.CutLast(authority, []byte(":")); ok {
		if port, err := strconv.ParseUint(string(digits), 10, 16); err == nil && port > 0 {
			return int(port)
		}
	}
	return 443
}

// decidesAltSvc reports whether a route sets or removes Alt-Svc itself in a response with this status.
func decidesAltSvc(rule *routetable.CompiledRoute, status int) bool {
	isAltSvc := func(f routetable.Field) bool { return strings.EqualFold(f.Name, altSvc) }
	if rule.Respond != nil && slices.ContainsFunc(rule.Respond.Headers, isAltSvc) {
		return true
	}
	edit := rule.ResponseHeaders.ForStatus(status)
	if edit == nil {
		return false
	}
	return slices.Contains(edit.Remove, altSvc) ||
		slices.ContainsFunc(edit.Set, isAltSvc) ||
		slices.ContainsFunc(edit.Add, isAltSvc)
}
