package live

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"

	"github.com/meshgw/meshgw/dataplane/upstream/endpoint"
	"github.com/meshgw/meshgw/quota"
)

// StickyCookies are the values that name the endpoints of an upstream with sticky sessions, in a cookie
// or in front of a session id. A value is an HMAC of the endpoint's URL with the secret of the mesh. It includes the
// address if the host name has several addresses, and the region if several regions have the URL. So all nodes use the
// same values, and a client can neither forge a value nor read an address from it.
type StickyCookies struct {
	Name string // the name of the cookie; empty if the upstream uses none

	secret    *quota.Secret
	Endpoints map[string]*endpoint.Endpoint
	Values    map[*endpoint.Endpoint]string
	remote    map[string]*endpoint.Endpoint // endpoints of other regions, by the first urlPart characters of their value
}

const (
	// stickyBytes is the length of the truncated HMAC, and of its key.
	stickyBytes = 16

	// urlPart is how many characters all addresses of a host name share in a session id. Nodes of other regions don't
	// know the addresses, and find the region by this part. Only session ids in a header have it.
	urlPart = 11

	nameSuffix = 8 // characters of the HMAC in the default name of a cookie
)

// Find returns the endpoint that a value names, or nil.
func (t *StickyCookies) Find(value []byte) *endpoint.Endpoint {
	if e := t.Endpoints[string(value)]; e != nil || len(value) < urlPart {
		return e
	}
	return t.remote[string(value[:urlPart])]
}

// EndpointOfCookie returns the endpoint of u that a cookie names, or nil. It knows the cookies that
// StickySessions.Cookies has last returned for u.
func (u *Upstream) EndpointOfCookie(name, value []byte) *endpoint.Endpoint {
	t := u.stickyCookies.Load()
	if t == nil || t.Name == "" || t.Name != string(name) {
		return nil
	}
	return t.Find(value)
}

// StickySessions makes and reads the cookies of sticky sessions.
type StickySessions struct {
	Secret func() *quota.Secret
}

// Cookies returns the cookie names and values of u. They are made again when the secret changes.
func (sessions *StickySessions) Cookies(u *Upstream) *StickyCookies {
	secret := sessions.Secret()
	if t := u.stickyCookies.Load(); t != nil && t.secret == secret {
		return t
	}
	t := &StickyCookies{
		secret:    secret,
		Endpoints: map[string]*endpoint.Endpoint{},
		Values:    map[*endpoint.Endpoint]string{},
	}
	t.Name = cookieName(secret, u)
	t.remote = map[string]*endpoint.Endpoint{}
	byHeader := u.Sticky != nil && u.Sticky.Header != ""
	isAmbiguous := urlsOfSeveralRegions(u.Endpoints)
	// Both forms are always accepted, because a URL can appear in another region, or leave it, during a session.
	t.addValues(u, byHeader, func(e *endpoint.Endpoint) (string, bool) {
		return e.Configured.URL, !isAmbiguous[e.Configured.URL]
	})
	t.addValues(u, byHeader, func(e *endpoint.Endpoint) (string, bool) {
		return e.Configured.URL + "\x00@" + e.Configured.Region, isAmbiguous[e.Configured.URL]
	})
	u.stickyCookies.Store(t)
	return t
}

// addValues adds one form of value for the endpoints of u. form returns the text that identifies an endpoint's URL, and
// whether new sessions get this form.
func (t *StickyCookies) addValues(
	u *Upstream,
	byHeader bool,
	form func(*endpoint.Endpoint) (id string, isIssued bool),
) {
	for _, e := range u.Endpoints {
		id, isIssued := form(e)
		name := stickyValue(t.secret, u.Name, id)
		t.addValue(name, e, isIssued)
		if byHeader && !e.Local && !u.Direct {
			t.remote[name[:urlPart]] = e
		}
	}
	for _, all := range u.siblings {
		oldest := all[0]
		id, isIssued := form(oldest)
		ofURL := stickyValue(t.secret, u.Name, id)
		for _, e := range all {
			name := stickyValue(t.secret, u.Name, id+"\x00"+e.IP.String())
			if byHeader {
				name = ofURL[:urlPart] + name[urlPart:]
			}
			t.addValue(name, e, isIssued)
			if e.Created.Before(oldest.Created) {
				oldest = e
			}
		}
		// Clients may have the value for the URL alone, from when the name had one address.
		t.addValue(ofURL, oldest, false)
	}
}

// addValue makes a value name e. If the value fits the endpoints of several regions, this node's region wins.
func (t *StickyCookies) addValue(value string, e *endpoint.Endpoint, isIssued bool) {
	if other := t.Endpoints[value]; other == nil || e.Local || !other.Local {
		t.Endpoints[value] = e
	}
	if isIssued {
		t.Values[e] = value
	}
}

// urlsOfSeveralRegions returns the URLs that occur in more than one region, as private addresses can.
func urlsOfSeveralRegions(endpoints []*endpoint.Endpoint) map[string]bool {
	urls := map[string]bool{}
	regionOf := map[string]string{}
	for _, e := range endpoints {
		if region, isKnown := regionOf[e.Configured.URL]; isKnown && region != e.Configured.Region {
			urls[e.Configured.URL] = true
		}
		regionOf[e.Configured.URL] = e.Configured.Region
	}
	return urls
}

// cookieName returns StickyCookies.Name. The default name has a suffix, so that neither another upstream nor another
// mesh on the same host overwrites the cookie.
func cookieName(secret *quota.Secret, u *Upstream) string {
	switch {
	case u.Sticky == nil || u.Sticky.Header != "":
		return ""
	case u.Spec.Balance.Sticky.Cookie != "":
		return u.Sticky.Cookie
	}
	return u.Sticky.Cookie + "-" + stickyValue(secret, u.Name, "")[:nameSuffix]
}

func stickyValue(secret *quota.Secret, upstream, endpoint string) string {
	h := hmac.New(sha256.New, secret[:])
	_, _ = h.Write([]byte("sticky\x00" + upstream + "\x00" + endpoint)) // never fails
	return base64.RawURLEncoding.EncodeToString(h.Sum(nil)[:stickyBytes])
}
