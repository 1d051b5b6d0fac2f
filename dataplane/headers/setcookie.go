package headers

import (
	"bytes"
	"cmp"
	"strings"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/protocol/message"
	"github.com/meshgw/meshgw/routetable"
)

// editCookies applies the rule's response_cookies to the Set-Cookie headers among fields. The old values are not
// overwritten, because a cache may own them.
func editCookies(x *exchange.Exchange, fields []message.Field) {
	for i := range fields {
		if f := &fields[i]; message.EqualFold(f.Name, "set-cookie") {
			begin := len(x.Scratch.EditValues)
			x.Scratch.EditValues = appendSetCookie(x.Scratch.EditValues, f.Value, x.Route.ResponseCookies)
			f.Value = x.Scratch.EditValues[begin:]
		}
	}
}

// attributeChange replaces an attribute of a cookie. The zero value leaves the attribute as it is.
type attributeChange struct {
	name      string
	value     string // empty for an attribute such as Secure
	isRemoved bool
}

// cookieChanges has the changes to Path, Domain, Secure, HttpOnly and SameSite.
type cookieChanges [5]attributeChange

// appendSetCookie appends the value of a Set-Cookie header with the changes that rules make. Changed attributes come last.
func appendSetCookie(b, cookie []byte, rules []routetable.CookieRule) []byte {
	pair, attributes := message.CutByte(cookie, ';')
	name, _ := cutAttribute(pair)
	changes := changesOf(string(name), attributes, rules)
	if changes == (cookieChanges{}) {
		return append(b, cookie...)
	}
	b = append(b, pair...)
	for attribute := range bytes.SplitSeq(attributes, []byte(";")) {
		if key, _ := cutAttribute(attribute); len(key) > 0 && !changes.replaces(key) {
			b = append(append(b, ';'), attribute...)
		}
	}
	for _, change := range changes {
		if change.name == "" || change.isRemoved {
			continue
		}
		b = append(append(b, "; "...), change.name...)
		if change.value != "" {
			b = append(append(b, '='), change.value...)
		}
	}
	return b
}

func (c *cookieChanges) replaces(attribute []byte) bool {
	for i := range c {
		if bytes.EqualFold(attribute, message.UnsafeBytes(c[i].name)) {
			return true
		}
	}
	return false
}

// changesOf returns for each attribute the change of the first rule that has one for the cookie.
func changesOf(name string, attributes []byte, rules []routetable.CookieRule) (all cookieChanges) {
	path := attributeValue(attributes, "path")
	domain := attributeValue(attributes, "domain")
	for i := range rules {
		r := &rules[i]
		prefix, isPrefix := strings.CutSuffix(cmp.Or(r.Name, "*"), "*")
		if name != r.Name && (!isPrefix || !strings.HasPrefix(name, prefix)) {
			continue
		}
		own := cookieChanges{
			pathChange(r.Path, path), domainChange(r.Domain, domain),
			flagChange("Secure", r.Secure), flagChange("HttpOnly", r.HTTPOnly), sameSiteChange(r.SameSite),
		}
		for j := range all {
			if all[j].name == "" {
				all[j] = own[j]
			}
		}
	}
	return all
}

func pathChange(c *routetable.CookieChange, path string) attributeChange {
	if c == nil {
		return attributeChange{}
	}
	rest, hasPrefix := strings.CutPrefix(path, strings.TrimSuffix(c.From, "/"))
	endsWithinSegment := rest != "" && rest[0] != '/'
	switch {
	case c.From == "" || path == c.From:
		rest = ""
	case path == "" || !hasPrefix || endsWithinSegment:
		return attributeChange{}
	}
	if rest == "" {
		return attributeChange{name: "Path", value: c.To, isRemoved: c.To == ""}
	}
	return attributeChange{name: "Path", value: strings.TrimSuffix(c.To, "/") + rest, isRemoved: c.To == ""}
}

func domainChange(c *routetable.CookieChange, domain string) attributeChange {
	if c == nil {
		return attributeChange{}
	}
	if c.From != "" && !strings.EqualFold(strings.TrimPrefix(c.From, "."), strings.TrimPrefix(domain, ".")) {
		return attributeChange{}
	}
	return attributeChange{name: "Domain", value: c.To, isRemoved: c.To == ""}
}

func flagChange(name string, isSet *bool) attributeChange {
	if isSet == nil {
		return attributeChange{}
	}
	return attributeChange{name: name, isRemoved: !*isSet}
}

func sameSiteChange(keyword string) attributeChange {
	const name = "SameSite"
	switch keyword {
	case "lax":
		return attributeChange{name: name, value: "Lax"}
	case "strict":
		return attributeChange{name: name, value: "Strict"}
	case "none":
		return attributeChange{name: name, value: "None"}
	case "omit":
		return attributeChange{name: name, isRemoved: true}
	}
	return attributeChange{}
}

// attributeValue returns the value of the last attribute with this name, which is the value that browsers use.
func attributeValue(attributes []byte, name string) string {
	var last []byte
	for attribute := range bytes.SplitSeq(attributes, []byte(";")) {
		if key, value := cutAttribute(attribute); message.EqualFold(key, name) {
			last = value
		}
	}
	return string(last)
}

func cutAttribute(attribute []byte) (name, value []byte) {
	name, value = message.CutByte(attribute, '=')
	return bytes.Trim(name, " \t"), bytes.Trim(value, " \t")
}
