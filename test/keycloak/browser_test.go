//go:build sso

package keycloak

import (
	"crypto/hmac"
	"crypto/sha1"
	"crypto/tls"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"html"
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"regexp"
	"strings"
	"testing"
	"time"
)

// browser keeps cookies, and fills in Keycloak's forms. It follows a redirect only when a test asks for that.
type browser struct {
	*http.Client
	t     *testing.T
	realm *realm
	forms []string // the fields that Keycloak has asked for
}

// page is a response.
type page struct {
	t        *testing.T
	status   int
	header   http.Header
	body     string
	location string // absolute; empty unless the response is a redirect
}

func (r *realm) browser(t *testing.T, certificates ...tls.Certificate) *browser {
	t.Helper()
	jar, _ := cookiejar.New(nil)
	return &browser{t: t, realm: r, Client: &http.Client{
		Jar:           jar,
		Transport:     &http.Transport{TLSClientConfig: r.tlsConfig(certificates), DisableKeepAlives: true},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}}
}

// send takes headers as pairs of name and value.
func (b *browser) send(method, target, body string, headers ...string) page {
	b.t.Helper()
	request, err := http.NewRequest(method, target, strings.NewReader(body))
	check(b.t, err)
	for i := 0; i < len(headers); i += 2 {
		request.Header.Set(headers[i], headers[i+1])
	}
	response, err := b.Do(request)
	check(b.t, err)
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	check(b.t, err)
	p := page{t: b.t, status: response.StatusCode, header: response.Header, body: string(text)}
	if to, err := response.Location(); err == nil && p.status/100 == 3 {
		p.location = to.String()
	}
	return p
}

// get sends a request as a script does.
func (b *browser) get(target string, headers ...string) page {
	b.t.Helper()
	return b.send(http.MethodGet, target, "", headers...)
}

func (b *browser) post(target string, form url.Values, headers ...string) page {
	b.t.Helper()
	return b.send(http.MethodPost, target, form.Encode(), append(headers, "Content-Type", "application/x-www-form-urlencoded")...)
}

var formAction = regexp.MustCompile(`<form[^>]* action="([^"]*login-actions/authenticate[^"]*)"`)

// step opens a page, and submits Keycloak's forms as user until it gets another response.
func (b *browser) step(user, target string) page {
	b.t.Helper()
	p := b.get(target, "Accept", "text/html")
	for range 3 {
		action := formAction.FindStringSubmatch(p.body)
		if action == nil {
			break
		}
		field := "password"
		form := url.Values{"username": {user}, "password": {password}}
		if strings.Contains(p.body, `name="otp"`) {
			field = "otp"
			form = url.Values{"otp": {oneTimeCode()}}
		}
		b.forms = append(b.forms, field)
		p = b.post(html.UnescapeString(action[1]), form)
	}
	return p
}

// open is like step, but follows redirects.
func (b *browser) open(user, target string) page {
	b.t.Helper()
	p := b.step(user, target)
	for i := 0; p.location != "" && i < 10; i++ {
		p = b.step(user, p.location)
	}
	return p
}

// grant calls the token endpoint as a client. parameters is a query.
func (b *browser) grant(client, parameters string, headers ...string) page {
	b.t.Helper()
	form, err := url.ParseQuery(parameters)
	check(b.t, err)
	form.Set("client_id", client)
	form.Set("client_secret", password)
	return b.post(b.realm.endpoint("token"), form, headers...)
}

// tokens returns the response with a user's tokens.
func (b *browser) tokens(client, user, scopes string, headers ...string) page {
	b.t.Helper()
	form := url.Values{"grant_type": {"password"}, "username": {user}, "password": {password}, "otp": {oneTimeCode()}, "scope": {"openid " + scopes}}
	return b.grant(client, form.Encode(), headers...)
}

func (b *browser) bearer(target, token string) page {
	b.t.Helper()
	return b.get(target, "Authorization", "Bearer "+token)
}

// oneTimeCode returns the current code of every user (RFC 6238).
func oneTimeCode() string {
	mac := hmac.New(sha1.New, []byte(password))
	mac.Write(binary.BigEndian.AppendUint64(nil, uint64(time.Now().Unix()/30)))
	sum := mac.Sum(nil)
	return fmt.Sprintf("%06d", binary.BigEndian.Uint32(sum[sum[len(sum)-1]&15:])&(1<<31-1)%1_000_000)
}

func (p page) expect(status int, text string) {
	p.t.Helper()
	if p.status != status || !strings.Contains(p.body, text) {
		p.t.Errorf("got %d %s %.600s, want %d with %q", p.status, p.location, p.body, status, text)
	}
}

// field returns a string in the JSON body.
func (p page) field(name string) string {
	p.t.Helper()
	var all object
	_ = json.Unmarshal([]byte(p.body), &all) // the field is then missing
	value, _ := all[name].(string)
	if value == "" {
		p.t.Fatalf("got %d %.600s, want the field %s", p.status, p.body, name)
	}
	return value
}

// parameter returns a value in the query or the fragment of a redirect.
func (p page) parameter(name string) string {
	p.t.Helper()
	query, _ := url.ParseQuery(p.location[strings.LastIndexAny(p.location, "?#")+1:])
	if !query.Has(name) {
		p.t.Fatalf("got %d %s %.600s, want a redirect with the parameter %s", p.status, p.location, p.body, name)
	}
	return query.Get(name)
}
