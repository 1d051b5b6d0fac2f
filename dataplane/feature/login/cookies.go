package login

import (
	"bytes"
	"fmt"
	"iter"
	"slices"
	"strconv"
	"time"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/protocol/message"
)

const (
	// cookiePrefix begins the name of every cookie of this feature.
	cookiePrefix  = "meshgw-login-"
	attemptPrefix = cookiePrefix + "attempt-"
	hintPrefix    = cookiePrefix + "hint-"

	// hostOnly makes a browser accept a cookie only from this very host, and only over HTTPS.
	hostOnly = "__Host-"

	maxCookieValue = 3800 // bytes; browsers keep 4096, including the name
	maxCookieParts = 3    // more would exceed the header limits of load balancers
)

// jar names the cookies of a session: those for HTTP and those for HTTPS.
type jar struct {
	plain, secure [maxCookieParts]string
	domain        string // if empty, each host has its own cookies
}

func newJar(name, domain string) jar {
	j := jar{domain: domain}
	for i := range maxCookieParts {
		j.plain[i] = cookiePrefix + name + "-" + strconv.Itoa(i)
		j.secure[i] = hostOnly + j.plain[i]
		if domain != "" { // the names must still differ, because a browser does not let HTTP replace a Secure cookie
			j.secure[i] = j.plain[i] + "-secure"
		}
	}
	return j
}

func (j *jar) names(x *exchange.Exchange) *[maxCookieParts]string {
	if x.HTTPS {
		return &j.secure
	}
	return &j.plain
}

// read returns the joined parts of the session's cookie, or nil. Every part but the last has the full length, so a
// part that is left over from a longer cookie is ignored.
func (j *jar) read(x *exchange.Exchange) []byte {
	names := j.names(x)
	value := x.StickyCookie(names[0])
	for i := 1; i < maxCookieParts && len(value) == i*maxCookieValue; i++ {
		value = append(slices.Clip(value), x.StickyCookie(names[i])...)
	}
	return bytes.TrimSuffix(value, []byte("."))
}

// write returns the headers that set the cookie, and that remove the parts which are no longer needed. An empty value
// removes all parts.
func (j *jar) write(x *exchange.Exchange, value string, lasts time.Duration) (fields []message.Field, err error) {
	if value != "" && len(value)%maxCookieValue == 0 {
		value += "." // so that the last part is short
	}
	if len(value) > maxCookieParts*maxCookieValue {
		return nil, fmt.Errorf(
			"the login needs %d bytes of cookies, and at most %d are possible: have the provider send fewer groups or roles",
			len(value),
			maxCookieParts*maxCookieValue,
		)
	}
	for _, name := range j.names(x) {
		c := cookie{name: name, path: "/", domain: j.domain}
		part := value[:min(len(value), maxCookieValue)]
		value = value[len(part):]
		if part != "" {
			fields = c.set(fields, x, part, lasts)
		} else if x.StickyCookie(name) != nil {
			fields = c.remove(fields, x)
		}
	}
	return fields, nil
}

// cookie identifies a cookie in a browser. If domain is empty, the cookie belongs to the host of the request.
type cookie struct{ name, path, domain string }

// set appends a Set-Cookie header.
func (c cookie) set(fields []message.Field, x *exchange.Exchange, value string, lasts time.Duration) []message.Field {
	text := fmt.Appendf(nil, "%s=%s; Path=%s; Max-Age=%d; HttpOnly; SameSite=Lax",
		c.name, value, c.path, int64(lasts/time.Second))
	if c.domain != "" {
		text = append(text, "; Domain="+c.domain...)
	}
	if x.HTTPS {
		text = append(text, "; Secure"...)
	}
	return message.Append(fields, "set-cookie", text)
}

// remove appends the header that removes the cookie.
func (c cookie) remove(fields []message.Field, x *exchange.Exchange) []message.Field {
	return c.set(fields, x, "", 0)
}

// hostCookie returns the name of a cookie for the path /.
func hostCookie(x *exchange.Exchange, name string) string {
	if x.HTTPS {
		return hostOnly + name
	}
	return name
}

// cookieNames yields the names of the client's cookies that have a prefix. Browsers send the oldest cookie first.
func cookieNames(x *exchange.Exchange, prefix string) iter.Seq[string] {
	return func(yield func(string) bool) {
		for i := range x.Fields {
			if !message.EqualFold(x.Fields[i].Name, "cookie") {
				continue
			}
			for pair := range bytes.SplitSeq(x.Fields[i].Value, []byte(";")) {
				name, _, _ := bytes.Cut(bytes.TrimSpace(pair), []byte("="))
				if bytes.HasPrefix(name, []byte(prefix)) && message.IsToken(name) && !yield(string(name)) {
					return
				}
			}
		}
	}
}
