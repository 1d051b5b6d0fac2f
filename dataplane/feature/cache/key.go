package cache

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"slices"
	"strings"

	"github.com/meshgw/meshgw/dataplane/credentials"
	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/feature/cache/httpcache"
	"github.com/meshgw/meshgw/dataplane/live"
	"github.com/meshgw/meshgw/dataplane/protocol/message"
	"github.com/meshgw/meshgw/routetable"
)

// key identifies the requests that may share responses, apart from the headers in Vary. It is a cryptographic hash,
// so no client can make two keys collide, and the cache holds no credentials.
type key [sha256.Size]byte

// keyOf returns the key of a request, and how private the request is among the requests with that key.
func (r *route) keyOf(x *exchange.Exchange, asked *httpcache.Request) (key, httpcache.Privacy) {
	b := append(x.Scratch.Small[:0], r.revision[:]...)
	numbers := [...]int{
		slices.Index(x.Route.Targets, x.Target),
		x.MatchedPrefix,
		x.Proxied.Port,
		flag(x.HTTPS),
		flag(x.HasQuery),
	}
	for _, n := range numbers {
		b = binary.AppendVarint(b, int64(n))
	}
	parts := [...][]byte{
		message.UnsafeBytes(x.Listener),
		x.Authority,
		x.Proxied.Host,
		x.Proxied.Prefix,
		x.UpstreamPath,
		x.Query,
	}
	for _, part := range parts {
		b = append(append(b, part...), '\n') // no part of a request's head has this byte
	}
	if x.Route.HasURLTemplate() { // the upstream's URL can depend on headers and on the user
		b = append(r.cache.host.Proxy.AppendRewritten(b, x), '\n')
	}
	// With pass_query, even a public response may be meant only for the URL with this API key.
	b = append(append(b, credentials.PassedKeys(x.Route.CompiledRoute, x.QueryKeys)...), '\n')
	privacy := privacyOf(x, asked)
	if len(r.per) > 0 {
		b, privacy = r.appendPartition(b, x, privacy)
	}
	if cap(b) <= maxKeptScratch {
		x.Scratch.Small = b
	}
	return sha256.Sum256(b), privacy
}

// maxKeptScratch keeps a request with a huge URL from enlarging the memory that later requests reuse.
const maxKeptScratch = 2 << 10

func flag(b bool) int {
	if b {
		return 1
	}
	return 0
}

// privacyOf treats all methods of authentication alike.
func privacyOf(x *exchange.Exchange, asked *httpcache.Request) httpcache.Privacy {
	edit := requestEdit(x)
	switch {
	case len(x.Route.Spec.Auth) > 0,
		x.ParentAuth,
		asked.Credentials,
		asked.OwnCredentials,
		asked.ProxyIdentity,
		x.Tenant != nil,
		x.ClientCert != nil,
		setsFromRequest(edit, "authorization"):
		return httpcache.Authenticated
	case asked.Cookies && sendsCookies(x, edit), setsFromRequest(edit, "cookie"):
		return httpcache.WithCookies
	}
	return httpcache.Anonymous
}

// sendsCookies reports whether the upstream gets one of the client's cookies, apart from the sticky cookie.
func sendsCookies(x *exchange.Exchange, edit *routetable.HeaderEdit) bool {
	if edit != nil && (slices.ContainsFunc(edit.Set, copiesCookies) || slices.ContainsFunc(edit.Add, copiesCookies)) {
		return hasCookie(x.Fields, func([]byte) bool { return true })
	}
	if live.IsEdited(edit, message.UnsafeBytes("cookie")) {
		return false
	}
	return hasCookie(x.Fields, func(pair []byte) bool {
		name := bytes.TrimPrefix(pair, []byte("__Host-"))
		isHidden := x.HiddenCookies != "" && bytes.HasPrefix(name, message.UnsafeBytes(x.HiddenCookies))
		return !isHidden && !isStickyCookie(x, pair)
	})
}

// copiesCookies reports whether the value of a header has the placeholder for the client's Cookie header.
func copiesCookies(f routetable.Field) bool {
	return slices.Contains(f.Parts, routetable.Part{Variable: routetable.RequestHeader, Text: "cookie"})
}

// requestEdit returns the changes to the request's headers, which may be nil.
func requestEdit(x *exchange.Exchange) *routetable.HeaderEdit {
	if own := x.Target.Rule; own != nil {
		return own.RequestHeaders
	}
	return x.Route.RequestHeaders
}

// setsFromRequest reports whether edit gives a header a value with placeholders.
func setsFromRequest(edit *routetable.HeaderEdit, name string) bool {
	isIt := func(f routetable.Field) bool { return f.Name == name && f.Parts != nil }
	return edit != nil && (slices.ContainsFunc(edit.Set, isIt) || slices.ContainsFunc(edit.Add, isIt))
}

// separator is an element of per.
type separator struct{ kind, name string }

func parseSeparator(text string) separator {
	kind, name, _ := strings.Cut(text, ":")
	if kind == "header" {
		name = strings.ToLower(name)
	}
	return separator{kind, name}
}

// appendPartition appends the values of per. If the request has all of them, the key identifies its user, and the
// request becomes less private.
//
// A client can send any header or cookie, and such a value may be a language rather than a user. Unless
// authentication vouches for one of the values, the key of an authenticated request therefore has its credentials too.
func (r *route) appendPartition(b []byte, x *exchange.Exchange, privacy httpcache.Privacy) ([]byte, httpcache.Privacy) {
	complete := true
	verified := false
	byCookie := false
	for _, s := range r.per {
		begin := len(b)
		b = r.appendValue(b, x, s)
		complete = complete && len(b) > begin
		verified = verified || isVerified(x, s)
		byCookie = byCookie || s.kind == "cookie" || s == separator{"header", "cookie"}
		b = append(b, '\n')
	}
	if x.Route.Spec.HasTenantClaim() { // one user can belong to several tenants
		b = append(r.appendValue(b, x, separator{kind: "tenant"}), '\n')
	}
	switch {
	case !complete, privacy == httpcache.Anonymous:
		return b, privacy
	case privacy == httpcache.WithCookies && !byCookie:
		return b, privacy
	case x.ParentAuth && !verified: // this route does not know the credentials of the other route
		return b, privacy
	case privacy == httpcache.Authenticated && !verified:
		b = r.appendCredentials(b, x, !byCookie)
	}
	return b, httpcache.Anonymous
}

// isVerified reports whether the route's authentication has established the value of s.
func isVerified(x *exchange.Exchange, s separator) bool {
	return len(x.Route.Spec.Auth) > 0 &&
		(s.kind == "tenant" ||
			s.kind == "claim" ||
			(s.kind == "header" && slices.Contains(x.Route.Auth.CopiedHeaders, s.name)))
}

// appendValue appends nothing if the request lacks the value.
func (r *route) appendValue(b []byte, x *exchange.Exchange, s separator) []byte {
	switch s.kind {
	case "tenant":
		if x.Tenant != nil {
			b = x.Tenant.AppendIdentity(b)
			b = append(append(b, '@'), x.Tenant.Plan...) // the service may answer by the plan
			if x.APIKey.Scopes != "" {                   // or by the key's scopes
				b = append(append(b, '@'), x.APIKey.Scopes...)
			}
		}
	case "claim":
		if with := appendTexts(b, x.Claim(s.name)); len(with) > len(b) {
			b = appendTexts(append(with, '@'), x.Claim("iss")) // two issuers may use one value for different users
		}
	case "header":
		edit := requestEdit(x)
		if edit != nil && slices.ContainsFunc(edit.Set, func(f routetable.Field) bool { return f.Name == s.name }) {
			r.eachSent(x, s.name, func(value []byte) { b = appendLine(b, value) })
		} else {
			b = appendReceived(b, x, s.name) // even if the route removes the header, as it may remove an API key
			b = appendTexts(b, []string{string(credentials.KeyInPlaceOf(s.name, x.Route.CompiledRoute, x.QueryKeys))})
		}
	case "cookie":
		b = appendCookie(b, x.FieldsFor("cookie"), s.name)
	}
	return b
}

// appendCredentials appends everything that is known to identify the user.
func (r *route) appendCredentials(b []byte, x *exchange.Exchange, withCookies bool) []byte {
	b = append(r.appendValue(b, x, separator{kind: "tenant"}), '\n')
	b = append(appendTexts(b, x.Claim("sub")), '\n')
	b = append(append(b, x.QueryKeys...), '\n')
	if x.ClientCert != nil {
		b = append(b, x.ClientCert.Text().PEM...)
	}
	for _, f := range x.AuthUpstreamFields {
		b = appendLine(appendLine(b, f.Name), f.Value)
	}
	for _, f := range x.Fields {
		if f.ID == message.ClientIdentity {
			b = appendLine(appendLine(b, f.Name), f.Value)
		}
	}
	names := r.credentialHeaders
	if !withCookies {
		names = names[1:]
	}
	for _, name := range names {
		b = appendNamed(append(b, '\n'), x.Fields, name)
		r.eachSent(x, name, func(value []byte) { b = appendLine(b, value) })
	}
	return b
}

// credentialHeaders returns the names of the headers that may carry credentials, beginning with Cookie.
func credentialHeaders(rule *routetable.CompiledRoute) []string {
	names := []string{"cookie", "authorization"}
	for _, a := range rule.Auth {
		if a.APIKey != nil {
			names = append(names, a.APIKey.Header)
		}
	}
	return names
}

// appendTexts appends texts that may contain any bytes. It skips empty texts.
func appendTexts(b []byte, texts []string) []byte {
	for _, text := range texts {
		if text != "" {
			b = append(binary.BigEndian.AppendUint32(append(b, '\r'), uint32(len(text))), text...)
		}
	}
	return b
}

// appendLine appends the value of a header, unless it is empty.
func appendLine(b, value []byte) []byte {
	if len(value) == 0 {
		return b
	}
	return append(append(b, value...), '\r')
}

func appendReceived(b []byte, x *exchange.Exchange, name string) []byte {
	return appendNamed(b, x.FieldsFor(name), name)
}

func appendNamed(b []byte, fields []message.Field, name string) []byte {
	eachNamed(fields, name, func(value []byte) { b = appendLine(b, value) })
	return b
}

func eachNamed(fields []message.Field, name string, visit func(value []byte)) {
	for i := range fields {
		if f := &fields[i]; f.ID != message.HopByHop && message.EqualFold(f.Name, name) {
			visit(f.Value)
		}
	}
}

// appendCookie appends every value of a cookie, because servers differ in which of several values they use.
func appendCookie(b []byte, fields []message.Field, name string) []byte {
	eachNamed(fields, "cookie", func(line []byte) {
		for pair := range cookiePairs(line) {
			if string(cookieName(pair)) == name {
				_, value := message.CutByte(pair, '=')
				b = appendLine(b, value)
			}
		}
	})
	return b
}

// appendVariant appends the values that the upstream gets for the headers in Vary.
//
// A response that varies by a header with credentials is meant for one client. If clients can identify themselves
// without that header, their other credentials count too.
func (r *route) appendVariant(b []byte, x *exchange.Exchange, vary []string) []byte {
	for _, name := range vary {
		r.eachSent(x, name, func(value []byte) { b = httpcache.AppendNormalized(b, name, value) })
		b = append(b, '\n')
	}
	isCredential := func(name string) bool { return slices.Contains(r.credentialHeaders, name) }
	if r.hasOtherCredentials && slices.ContainsFunc(vary, isCredential) {
		b = r.appendCredentials(b, x, false)
	}
	return b
}

// eachSent visits the lines of a request header as the upstream gets them, after authentication and the route's
// request_headers. It includes spellings such as X.Lang for x-lang. Only some servers read those as the same header, so
// their names are visited too, which gives such requests a variant of their own.
func (r *route) eachSent(x *exchange.Exchange, name string, visit func(value []byte)) {
	edit := requestEdit(x)
	visitLine := func(spelling, value []byte) {
		if !message.EqualFold(spelling, name) {
			visit(spelling)
		}
		visit(value)
	}
	isReduced := name == "accept-encoding"
	if header := message.UnsafeBytes(name); isReduced && !live.IsEdited(edit, header) && !x.IsReplacedByAuth(header) {
		visit(message.UnsafeBytes(httpcache.AcceptEncoding(x.Fields)))
	}
	for i := range x.Fields {
		switch f := &x.Fields[i]; {
		case !message.SharesVariable(f.Name, name), isReduced && message.EqualFold(f.Name, name):
		case f.ID != message.HopByHop && !live.IsWithheld(edit, f) && !x.IsReplacedByAuth(f.Name):
			visitLine(f.Name, f.Value)
		}
	}
	for _, f := range x.AuthUpstreamFields {
		if message.SharesVariable(f.Name, name) && !live.IsEdited(edit, f.Name) {
			visitLine(f.Name, f.Value)
		}
	}
	if edit == nil {
		return
	}
	for _, fields := range [...][]routetable.Field{edit.Set, edit.Add} {
		for i := range fields {
			f := &fields[i]
			switch spelling := message.UnsafeBytes(f.Name); {
			case !message.SharesVariable(spelling, name):
			case f.Parts == nil:
				visitLine(spelling, message.UnsafeBytes(f.Value))
			default:
				visitLine(spelling, r.cache.host.Proxy.AppendText(nil, x, f.Parts))
			}
		}
	}
}
