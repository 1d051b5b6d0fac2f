package login

import (
	"bytes"
	"cmp"
	"encoding/json"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/feature"
	"github.com/meshgw/meshgw/dataplane/protocol/message"
)

// hintCookie returns the cookie with the ID token. Only a logout needs that token, so other requests do not carry it.
func (m *method) hintCookie(x *exchange.Exchange) cookie {
	path := strings.ReplaceAll(string(x.Proxied.Prefix), ";", "%3B") + logoutPath
	return cookie{name: hintPrefix + m.name, path: path, domain: m.jar.domain}
}

// setHint appends the header that stores an ID token for the logout. If the token is too large, the header removes the
// previous token, which may be outdated or belong to another user.
func (m *method) setHint(
	fields []message.Field,
	x *exchange.Exchange,
	idToken string,
	lasts time.Duration,
) []message.Field {
	hint := m.seal(idToken, "hint", m.scope, string(m.site(x)))
	if len(hint) > maxCookieValue {
		return m.hintCookie(x).remove(fields, x)
	}
	return m.hintCookie(x).set(fields, x, hint, lasts)
}

// hintFor returns the newest ID token of a login, or the empty string. s is nil if the browser has no login.
func (m *method) hintFor(x *exchange.Exchange, s *session) (idToken string) {
	if s != nil && s.IDToken != "" {
		if len(s.IDToken) > maxCookieValue { // the provider might reject so long a URL
			return ""
		}
		return s.IDToken
	}
	sealed := string(x.StickyCookie(m.hintCookie(x).name))
	_ = m.open(sealed, &idToken, "hint", m.scope, string(m.site(x))) // the hint is optional
	if s != nil && unverifiedClaims(idToken).first("sub") != s.Claims.first("sub") {
		return ""
	}
	return idToken
}

// logOut ends the logins of the browser on this host, and sends the browser on to the provider's logout page.
// Otherwise the provider would log the user in again at the next request.
func (f *logins) logOut(x *exchange.Exchange, methods []*method) *feature.Response {
	if method := string(x.Method); method != http.MethodGet && method != http.MethodPost {
		return rejectMethod(x, "GET, POST")
	}
	fields := message.Append(nil, "cache-control", []byte("no-store"))
	if !isIntended(x) {
		// The status is an error, so that a script does not take the page for a logout.
		return page(
			http.StatusForbidden,
			fields,
			"Do you want to log out of this site?",
			`<form method="post"><button>Log out</button></form>`,
		)
	}
	chosen := methods[0]
	var ended *session // the login of chosen
	done := map[string]bool{}
	methods = withPlainLogins(methods)
	// Ending one login also ends the others from the same session at the provider, so first note which are still on.
	sessions := make([]*openedSession, len(methods))
	isOn := make([]bool, len(methods))
	for i, m := range methods {
		sessions[i] = m.sessionOf(x, f.node.Now())
		isOn[i] = sessions[i] != nil && !m.ended.has(sessions[i])
	}
	for i, m := range methods {
		s := sessions[i]
		name := m.jar.names(x)[0]
		if s == nil || done[name] {
			continue
		}
		newest := s.session
		// Without this check, a copy of an old cookie could cause any number of writes and calls.
		if isOn[i] {
			m.endSession(s)
			newest = m.endAtProvider(s.session)
		}
		if len(done) == 0 {
			chosen = m
			ended = newest
		}
		done[name] = true
		removals, _ := m.jar.write(x, "", 0) // an empty cookie always fits
		fields = m.hintCookie(x).remove(append(fields, removals...), x)
		x.User = message.UnsafeBytes(chosen.userName(s.session))
	}
	return loggedOut(x, fields, chosen.logoutURL(x, ended))
}

// withPlainLogins adds a copy of each method with cookie_domain that reads the cookies for HTTP. A logout over HTTPS
// then also ends the login at those hosts of the domain that use HTTP.
func withPlainLogins(methods []*method) []*method {
	all := slices.Clone(methods)
	for _, m := range methods {
		if m.jar.domain != "" {
			plain := *m
			plain.jar.secure = m.jar.plain
			all = append(all, &plain)
		}
	}
	return all
}

// loggedOut returns the response to a logout. next is where the browser should go, and may be empty.
func loggedOut(x *exchange.Exchange, fields []message.Field, next string) *feature.Response {
	const title = "You are logged out of this site"
	mode, _ := x.Header("sec-fetch-mode")
	switch {
	case string(x.Method) == http.MethodPost && (string(mode) == "cors" || !feature.WantsPage(x)):
		// A script can neither follow a redirect to the provider nor read its location.
		var body bytes.Buffer
		encoder := json.NewEncoder(&body)
		encoder.SetEscapeHTML(false)
		answer := map[string]string{"detail": title + ".", "logout_url": cmp.Or(next, ownPath(x, logoutPath))}
		_ = encoder.Encode(answer) // strings always encode
		return &feature.Response{
			Status: http.StatusOK,
			Fields: message.Append(fields, "content-type", []byte("application/json")),
			Body:   body.Bytes(),
		}
	case next != "":
		return &feature.Response{Status: http.StatusSeeOther, Fields: message.Append(fields, "location", []byte(next))}
	}
	return page(
		http.StatusOK,
		fields,
		title,
		paragraph("You may still be logged in at your login provider.")+link(ownPath(x, loginPath), "Log in again"),
	)
}

// isIntended reports whether the user or the site itself has asked for a logout. Another site has not, and neither has
// an image in a page or a browser that loads a link in advance.
func isIntended(x *exchange.Exchange) bool {
	for _, name := range []string{"sec-purpose", "purpose", "x-sec-purpose"} {
		if _, isPrefetch := x.Header(name); isPrefetch {
			return false
		}
	}
	if site, ok := x.Header("sec-fetch-site"); ok { // browsers send it only over HTTPS and to localhost
		isFromSiteOrUser := string(site) == "same-origin" || string(site) == "none"
		return isFromSiteOrUser && (string(x.Method) == http.MethodPost || feature.IsNavigation(x))
	}
	for _, name := range []string{"origin", "referer"} {
		if from, ok := x.Header(name); ok {
			u, err := url.Parse(string(from))
			return err == nil && strings.EqualFold(u.Hostname(), strings.Trim(string(x.Host), "[]"))
		}
	}
	return true
}

// endSession ends a login, and the other logins that came from the same session at the provider.
func (m *method) endSession(s *openedSession) {
	keys := []string{endKey("login", s.ID)}
	if sid := s.Claims.first("sid"); sid != "" {
		keys = append(keys, m.claimKey("sid", sid))
	}
	upTo := max(m.node.Now().UnixMilli(), s.Started)
	_, err := m.ended.end(upTo, m.limitKeys(s.Claims.first("sub"), keys...)...)
	m.count("logout", err == nil)
	if err != nil {
		m.node.Log.Error().Err(err).Msg("a logout is in effect, but is not saved yet")
	}
}

// awaitProviderAtLogout is how long a logout waits for each call to the provider.
const awaitProviderAtLogout = 2 * time.Second

// endAtProvider revokes the refresh token of a login, and returns the newest session. A login that is due for a
// refresh gets it first, because the tokens in its cookie may have been replaced or signed with a withdrawn key.
func (m *method) endAtProvider(s *session) *session {
	// Some providers end their own session together with its last refresh token.
	if s.RefreshToken == "" || m.spec.LogoutURL == "none" {
		return s
	}
	if s.needsRefresh(m.node.Now()) {
		select {
		case result := <-m.asked.do(s, m.node.Now, m.askHome):
			s = result.Val.(*session)
		case <-time.After(awaitProviderAtLogout):
		}
	}
	m.revoke(s)
	return s
}

// maxLogoutsPerHour is the number of one user's logouts for which a node adds separate entries.
const maxLogoutsPerHour = 100

// limitKeys returns the keys of a logout. For a user who logs out too often, it returns the key of all the user's
// logins instead. Otherwise one user could fill the list of logouts, which would end the logins of everybody.
func (c client) limitKeys(subject string, keys ...string) []string {
	user := c.claimKey("sub", subject)
	now := c.node.Now()
	hour := now.Truncate(time.Hour)
	counter := append([]byte(user), hour.String()...)
	count, _ := c.logouts.Get(counter, now) // concurrent logouts may count as one
	if subject != "" && count >= maxLogoutsPerHour {
		return []string{user}
	}
	c.logouts.Put(counter, count+1, 0, hour.Add(time.Hour))
	return keys
}

// logoutURL returns where a browser goes after its logout, or the empty string. ended may be nil.
func (m *method) logoutURL(x *exchange.Exchange, ended *session) string {
	endpoint := m.spec.LogoutURL
	if endpoint == "" {
		if p, err := m.providers.get(m.source); err == nil {
			endpoint = p.EndSessionURL
		}
	}
	to, err := url.Parse(endpoint)
	if err != nil || !to.IsAbs() { // the provider has no such page, or logout_url is none
		return m.spec.AfterLogout
	}
	query := to.Query()
	params := map[string]string{
		"client_id":                m.id,
		"id_token_hint":            m.hintFor(x, ended),
		"post_logout_redirect_uri": m.spec.AfterLogout,
	}
	for name, value := range params {
		if value != "" && !query.Has(name) {
			query.Set(name, value)
		}
	}
	to.RawQuery = query.Encode()
	return to.String()
}
