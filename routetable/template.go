package routetable

import (
	"fmt"
	"slices"
	"strings"

	"github.com/meshgw/meshgw/routetable/check"
)

// Variable is a property of a request that a placeholder inserts.
type Variable uint8

// The variables, in the same order as in variables().
const (
	NoVariable     Variable = iota // constant text
	RequestID                      // the value of x-request-id
	RequestMethod                  // such as GET
	RequestScheme                  // http or https, as seen by the client
	RequestHost                    // canonical, without port
	RequestPath                    // canonical, before any rewrite
	RequestQuery                   // as the client sent it, without "?"
	RequestAttempt                 // number of the attempt, from 1
	RequestTimeout                 // ms that remain for the response headers; empty if there is no timeout
	ClientIP                       // the client's address, not that of a trusted proxy
	TenantName                     // empty if the request has no tenant
	RouteName
	NodeName
	NodeRegion
	ErrorStatus   // for error pages only
	ErrorReason   // for error pages only; the value of x-meshgw-error
	RequestHeader // first value of the named request header; empty if absent

	RequestPort       // the port that the client asked for
	RequestURI        // path and query as the client sent them
	ClientCertVerify  // SUCCESS if the request has a verified client certificate, else NONE
	ClientCertSubject // as in RFC 4514; empty without a certificate, like the variables below
	ClientCertIssuer  // as in RFC 4514
	ClientCertSerial  // in hex
	ClientCertPEM     // percent-encoded

	Claim // the named claim that authentication has verified; for request headers only

	RequestAuthority // the Host header as the client sent it, including a port

	RequestParameter // the decoded value of the named query parameter, which is escaped for its place

	TenantPlan // empty if the request has no tenant, or the tenant has no plan

	TenantKeyName // empty unless the API key of a stored tenant has identified the client

	RequestSubdomain // the part of the host that the route's wildcard has matched
)

const (
	headerPlaceholder    = "request.header."
	claimPlaceholder     = "claim."
	parameterPlaceholder = "request.query."
)

func variables() []string {
	return []string{
		"", "request.id", "request.method", "request.scheme", "request.host", "request.path", "request.query",
		"request.attempt", "request.timeout_ms", "client.ip", "tenant.name", "route.name", "node.name", "node.region",
		"error.status", "error.reason", headerPlaceholder + "NAME", "request.port", "request.uri",
		"client.cert.verify", "client.cert.subject", "client.cert.issuer", "client.cert.serial", "client.cert.pem",
		claimPlaceholder + "NAME", "request.authority", parameterPlaceholder + "NAME", "tenant.plan", "tenant.key_name",
		"request.subdomain",
	}
}

// requestHeaderVariables returns the variables that are allowed in the values of request headers.
func requestHeaderVariables() []string {
	return slices.Delete(variables(), int(ErrorStatus), int(ErrorReason)+1)[1:]
}

// responseHeaderVariables returns the variables that are allowed in the values of response headers.
func responseHeaderVariables() []string {
	return slices.DeleteFunc(requestHeaderVariables(), func(name string) bool {
		return strings.HasPrefix(name, claimPlaceholder)
	})
}

// pageVariables returns the variables that are allowed in error pages: none that the client
// controls.
func pageVariables() []string { return []string{"request.id", "error.status", "error.reason"} }

// pageRequestVariables returns the variables that are allowed in the request for an error page.
func pageRequestVariables() []string { return variables()[1:] }

const maxParts = 64 // per template

// Part is a constant text or a placeholder of a template.
type Part struct {
	Variable Variable
	Text     string // the text of NoVariable, the lower-case header name of RequestHeader, or the name of Claim or RequestParameter
}

// IsPlaceholder reports whether ${name} is a placeholder. It has a dot in its name,
// environment variables have none.
func IsPlaceholder(name string) bool {
	claim, isClaim := strings.CutPrefix(name, claimPlaceholder)
	return (strings.Contains(name, ".") && check.IsToken(name)) ||
		(isClaim && isClaimName(claim))
}

// IsPagePlaceholder reports whether ${name} is filled in in the body of an error page.
func IsPagePlaceholder(name string) bool { return slices.Contains(pageVariables(), name) }

// parseTemplate splits a template into texts and placeholders: ${NAME} with a dot in the name.
// $${NAME} is an escaped ${NAME}. Without placeholders all is nil, and plain is the
// unescaped text.
func parseTemplate(text string, allowed []string) (all []Part, plain string, err error) {
	var b strings.Builder // text since the last placeholder
	for {
		before, after, found := strings.Cut(text, "${")
		if !found {
			break
		}
		name, rest, closed := strings.Cut(after, "}")
		literal, escaped := strings.CutSuffix(before, "$")
		switch {
		case !closed || !IsPlaceholder(name):
			b.WriteString(before + "${")
			rest = after
		case escaped:
			b.WriteString(literal + "${" + name + "}")
		default:
			p, known := readVariable(name, allowed)
			switch {
			case !known:
				return nil, "", fmt.Errorf(
					"unknown placeholder ${%s}: expected one of ${%s}",
					name,
					strings.Join(allowed, "}, ${"),
				)
			case len(all) >= maxParts:
				return nil, "", fmt.Errorf("expected at most %d placeholders", maxParts/2)
			}
			b.WriteString(before)
			all = append(appendText(all, &b), p)
		}
		text = rest
	}
	b.WriteString(text)
	if all == nil {
		return nil, b.String(), nil
	}
	return appendText(all, &b), "", nil
}

// appendText appends the text in b as a Part and resets b.
func appendText(all []Part, b *strings.Builder) []Part {
	if b.Len() > 0 {
		all = append(all, Part{Text: b.String()})
	}
	b.Reset()
	return all
}

func readVariable(name string, allowed []string) (Part, bool) {
	if header, ok := strings.CutPrefix(name, headerPlaceholder); ok {
		isAllowed := slices.Contains(allowed, headerPlaceholder+"NAME")
		return Part{RequestHeader, strings.ToLower(header)}, isAllowed && header != ""
	}
	if parameter, ok := strings.CutPrefix(name, parameterPlaceholder); ok {
		isAllowed := slices.Contains(allowed, parameterPlaceholder+"NAME")
		return Part{RequestParameter, parameter}, isAllowed && parameter != ""
	}
	if claim, ok := strings.CutPrefix(name, claimPlaceholder); ok {
		return Part{Claim, claim}, slices.Contains(allowed, claimPlaceholder+"NAME") && isClaimName(claim)
	}
	return Part{Variable: Variable(max(0, slices.Index(variables(), name)))}, slices.Contains(allowed, name)
}
