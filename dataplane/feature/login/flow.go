package login

import (
	"cmp"
	"crypto/rand"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"
	"golang.org/x/oauth2"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/feature"
	"github.com/meshgw/meshgw/dataplane/headers"
	"github.com/meshgw/meshgw/dataplane/protocol/message"
	"github.com/meshgw/meshgw/dataplane/protocol/problem"
	"github.com/meshgw/meshgw/routetable"
)

const (
	attemptLifetime = 30 * time.Minute // a user may have to reset a password or set up a second factor
	maxAttempts     = 6                // cookies that a browser keeps at once, one for each tab
	maxAttemptBytes = 6500             // the size of those cookies together; nginx rejects a Cookie header over 8 KiB
	stateInName     = 10               // characters of the state in the name of that cookie
)

// attempt is a login in progress. Each attempt has its own cookie, which is bound to its state, so that two tabs can
// log in at once. Nodes of other versions read it too, so the JSON names cannot change.
type attempt struct {
	destination
	Method      string `json:"method"` // method.name
	Nonce       string `json:"nonce"`
	Verifier    string `json:"verifier"` // the PKCE code verifier
	RedirectURI string `json:"redirect_uri"`
	End         int64  `json:"end"` // in milliseconds since 1970
}

// The OAuth parameter state has random characters, one of two marks, and a sealed destination. The destination lets
// the callback start again when the attempt's cookie is gone. The mark is not sealed, so that even a node which cannot
// open anything starts again only once.
const (
	randomInState = 26 // characters, as rand.Text returns them
	firstTry      = "0"
	secondTry     = "1"
)

// isFirstTry reports whether a login with this state may start again.
func isFirstTry(state string) bool {
	return len(state) > randomInState && state[randomInState:][:1] == firstTry
}

// destinationIn returns the destination in a state. If there is none, it returns the root of the site.
func (f *logins) destinationIn(x *exchange.Exchange, state string) destination {
	var to destination
	if len(state) <= randomInState || f.open(state[randomInState+1:], &to, "state", string(x.Host)) != nil {
		return destination{Return: rootPath(x)}
	}
	return to
}

// start answers loginPath, which starts a login and then leads to the path in the parameter rd.
func (f *logins) start(x *exchange.Exchange, methods []*method) *feature.Response {
	if string(x.Method) != http.MethodGet && !x.IsHead() {
		return rejectMethod(x, "GET, HEAD")
	}
	// ParseQuery would drop a parameter with a semicolon. Any other malformed parameter counts as missing.
	query, _ := url.ParseQuery(strings.ReplaceAll(string(x.Query), ";", "%3B"))
	path, ok := localPath(x, cmp.Or(query.Get("rd"), rootPath(x)))
	m := methodFor(x, methods, query.Get("route"), path)
	if !ok {
		return m.fail(x, problem.Error{
			Code:   problem.LoginFailed,
			Status: http.StatusBadRequest,
			Detail: "The parameter rd must be a path on this host.",
		}, rootPath(x))
	}
	return m.redirect(x, path, firstTry)
}

// methodFor chooses among the methods of a host. It prefers the named route, and then the route that serves a path.
func methodFor(x *exchange.Exchange, methods []*method, route, path string) *method {
	names := []string{route}
	request := routetable.Request{
		Listener: x.Listener,
		HTTPS:    x.HTTPS,
		Method:   []byte(http.MethodGet),
		Host:     x.Host,
		Path:     routedPath(x, path),
		Fields:   &x.Scratch.View,
	}
	if rule := x.Table.Compiled.RouteBehindRedirect(&request); rule != nil {
		names = append(names, rule.Name)
	}
	for _, name := range names {
		if at := slices.IndexFunc(methods, func(m *method) bool { return m.rule.Name == name }); at >= 0 {
			return methods[at]
		}
	}
	return methods[0]
}

// redirect answers one of the gateway's own paths with a redirect to the provider's login page.
func (m *method) redirect(x *exchange.Exchange, path, try string) *feature.Response {
	fields, failed := m.begin(x, path, try)
	if failed != nil {
		return m.fail(x, failed.Error, path)
	}
	return found(fields)
}

// sendToProvider rejects a request for a page with a redirect to the provider's login page.
func (m *method) sendToProvider(x *exchange.Exchange) *feature.AuthError {
	fields, failed := m.begin(x, requestedPath(x), firstTry)
	if failed != nil {
		return failed
	}
	return &feature.AuthError{
		Rank: feature.BadCredentials,
		Error: problem.Error{
			Code:         problem.Unauthenticated,
			Status:       http.StatusFound,
			Detail:       "Login required: see the Location header.",
			AuthResponse: &problem.AuthResponse{Status: http.StatusFound, Fields: fields},
		},
	}
}

// begin returns the headers of a redirect to the provider's login page. After the login, the browser returns to path.
func (m *method) begin(x *exchange.Exchange, path, try string) ([]message.Field, *feature.AuthError) {
	p, err := m.providers.get(m.source)
	if err != nil {
		return nil, unavailable(
			"The discovery document of the login provider cannot be loaded. `meshgw status` has the reason.",
		)
	}
	if _, err := m.secret(); err != nil || p.AuthURL == "" {
		return nil, unavailable(
			"The route lacks its client secret, or its provider has no login page. `meshgw status` has the reason.",
		)
	}
	inCookie, inState := m.destinations(x, path)
	state := rand.Text()[:randomInState] + try + m.seal(inState, "state", string(x.Host))
	origin := headers.SchemeOf(x.HTTPS) + "://" + string(x.PublicAuthority(x.Authority))
	a := attempt{
		destination: inCookie,
		Method:      m.name,
		Nonce:       rand.Text(),
		Verifier:    oauth2.GenerateVerifier(),
		RedirectURI: origin + string(x.Proxied.Prefix) + callbackPath,
		End:         m.node.Now().Add(attemptLifetime).UnixMilli(),
	}
	config := oauth2.Config{
		ClientID:    m.id,
		Endpoint:    oauth2.Endpoint{AuthURL: p.AuthURL},
		Scopes:      m.scopes,
		RedirectURL: a.RedirectURI,
	}
	options := []oauth2.AuthCodeOption{oidc.Nonce(a.Nonce), oauth2.S256ChallengeOption(a.Verifier)}
	for name, value := range m.parameters {
		options = append(options, oauth2.SetAuthURLParam(name, value))
	}
	fields := message.Append(nil, "location", []byte(config.AuthCodeURL(state, options...)))
	sealed := m.seal(a, "attempt", string(x.Host), state)
	fields = dropOldAttempts(fields, x, len(sealed))
	return attemptCookie(x, state).set(fields, x, sealed, attemptLifetime), nil
}

// dropOldAttempts appends the headers that make room for an attempt whose cookie has size bytes.
func dropOldAttempts(fields []message.Field, x *exchange.Exchange, size int) []message.Field {
	count := 1
	for _, name := range slices.Backward(slices.Collect(cookieNames(x, hostCookie(x, attemptPrefix)))) {
		count++
		size += len(x.StickyCookie(name))
		if count > maxAttempts || size > maxAttemptBytes {
			fields = cookie{name: name, path: "/"}.remove(fields, x)
		}
	}
	return fields
}

func attemptCookie(x *exchange.Exchange, state string) cookie {
	return cookie{name: hostCookie(x, attemptPrefix+state[:min(stateInName, len(state))]), path: "/"}
}

// found returns a redirect whose location is in fields.
func found(fields []message.Field) *feature.Response {
	return &feature.Response{
		Status: http.StatusFound,
		Fields: message.Append(fields, "cache-control", []byte("no-store")),
	}
}
