package headers

import (
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/protocol/message"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/canonical"
)

// appendValue appends the value of a header that a rule sets.
func (h *Writer) appendValue(b []byte, x *exchange.Exchange, f *routetable.Field) []byte {
	if f.Parts == nil {
		return append(b, f.Value...)
	}
	return h.AppendParts(b, x, f.Parts)
}

// editedField returns a header that a rule sets in a response.
func (h *Writer) editedField(x *exchange.Exchange, f *routetable.Field) message.Field {
	name := message.UnsafeBytes(f.Name)
	value := message.UnsafeBytes(f.Value)
	if f.Parts != nil {
		begin := len(x.Scratch.EditValues)
		x.Scratch.EditValues = h.AppendParts(x.Scratch.EditValues, x, f.Parts)
		value = x.Scratch.EditValues[begin:]
	}
	return message.Field{Name: name, Value: value, ID: message.Identify(name)}
}

// AppendParts appends a text with its placeholders replaced. The values contain no control characters:
// they are parts of a parsed head, claims that AppendClaim has checked, or percent-encoded query parameters.
func (h *Writer) AppendParts(b []byte, x *exchange.Exchange, parts []routetable.Part) []byte {
	for i := range parts {
		if p := &parts[i]; p.Variable == routetable.RequestParameter {
			value, _ := x.Scratch.View.Query(p.Text)
			// Escaped, the value can end neither the header, nor a quoted text or a parameter in it.
			b = canonical.AppendEscaped(b, value)
		} else {
			b = h.appendPart(b, x, p)
		}
	}
	return b
}

// appendTimeLeft appends how many milliseconds the endpoint has for the response head.
func appendTimeLeft(x *exchange.Exchange, b []byte) []byte {
	if x.Target == nil {
		return b
	}
	timeout := x.HeadTimeout(time.Now())
	if timeout <= 0 {
		return b
	}
	return strconv.AppendInt(b, timeout.Milliseconds(), 10)
}

func (h *Writer) appendPart(b []byte, x *exchange.Exchange, p *routetable.Part) []byte {
	switch p.Variable {
	case routetable.NoVariable:
		return append(b, p.Text...)
	case routetable.RequestID:
		return append(b, x.RequestID...)
	case routetable.RequestMethod:
		return append(b, x.Method...)
	case routetable.RequestScheme:
		return append(b, SchemeOf(x.HTTPS)...)
	case routetable.RequestHost:
		return append(b, x.Host...)
	case routetable.RequestSubdomain:
		return append(b, x.Route.Subdomain(x.Host)...)
	case routetable.RequestAuthority:
		return append(b, x.Authority...)
	case routetable.RequestPath:
		return append(b, x.Path...)
	case routetable.RequestQuery:
		return append(b, x.Query...)
	case routetable.RequestPort:
		return strconv.AppendInt(b, int64(x.PublicPort()), 10)
	case routetable.RequestURI:
		b = append(b, x.UpstreamPath...)
		if x.HasQuery {
			b = append(append(b, '?'), x.Query...)
		}
		return b
	case routetable.ClientCertVerify, routetable.ClientCertSubject, routetable.ClientCertIssuer,
		routetable.ClientCertSerial, routetable.ClientCertPEM:
		return append(b, certificateValue(x, p.Variable)...)
	case routetable.RequestAttempt:
		return strconv.AppendInt(b, int64(x.AttemptNumber()), 10)
	case routetable.RequestTimeout:
		return appendTimeLeft(x, b)
	case routetable.RequestHeader:
		value, _ := x.Header(p.Text)
		return append(b, value...)
	case routetable.RequestParameter: // it may have control characters, so the caller must escape it
		value, _ := x.Scratch.View.Query(p.Text)
		return append(b, value...)
	case routetable.Claim:
		return AppendClaim(b, x.Claim(p.Text))
	case routetable.ClientIP:
		return x.Client.AppendTo(b)
	case routetable.RouteName:
		return append(b, x.Route.Name...)
	case routetable.TenantName:
		if x.Tenant != nil {
			b = append(b, x.Tenant.Name...)
		}
		return b
	case routetable.TenantPlan:
		if x.Tenant != nil {
			b = append(b, x.Tenant.Plan...)
		}
		return b
	case routetable.TenantKeyName:
		return append(b, x.APIKey.Name...)
	case routetable.TenantKeyScopes:
		return append(b, x.APIKey.Scopes...)
	case routetable.NodeName:
		return append(b, h.node...)
	case routetable.NodeRegion:
		return append(b, h.region...)
	case routetable.ErrorStatus:
		return strconv.AppendInt(b, int64(x.Result.Status), 10)
	case routetable.ErrorReason:
		if x.Result.Problem == nil {
			return append(b, "upstream_error"...)
		}
		return append(b, x.Result.Problem.Code.String()...)
	}
	return b
}

// AppendClaim appends the values of a claim, separated by commas. It leaves out a value that a header cannot carry
// unchanged. Users often choose these values, so a line break must not start another header, and "admin " must
// not arrive as "admin".
func AppendClaim(b []byte, values []string) []byte {
	begin := len(b)
	for _, value := range values {
		if value == "" || strings.TrimSpace(value) != value || strings.ContainsFunc(value, unicode.IsControl) {
			continue
		}
		if len(b) > begin {
			b = append(b, ',')
		}
		b = append(b, value...)
	}
	return b
}

// certificateValue returns a property of the client's certificate.
func certificateValue(x *exchange.Exchange, v routetable.Variable) string {
	if x.ClientCert == nil || !x.ClientCert.Valid(x.Start) {
		if v == routetable.ClientCertVerify {
			return "NONE"
		}
		return ""
	}
	switch text := x.ClientCert.Text(); v {
	case routetable.ClientCertSubject:
		return text.Subject
	case routetable.ClientCertIssuer:
		return text.Issuer
	case routetable.ClientCertSerial:
		return text.Serial
	case routetable.ClientCertPEM:
		return text.PEM
	default:
		return "SUCCESS"
	}
}
