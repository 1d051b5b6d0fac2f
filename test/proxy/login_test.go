package proxy_test

import (
	"net/http"
	"testing"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/routetable"
)

func TestAClientWithoutLoginIsSentToTheLoginPage(t *testing.T) {
	up := startRecorder(t, nil)
	service := startRecorder(t, always("HTTP/1.1 401 Unauthorized\r\nSet-Cookie: csrf=1\r\nX-Secret: s\r\nContent-Length: 2\r\n\r\nno"))
	for _, c := range []struct{ login, parameter, path, location string }{
		{"https://login.test/start", "", "/a/b%20c?d=e&f=g", "https://login.test/start?rd=http%3A%2F%2Fa.test%3A81%2Fa%2Fb%2520c%3Fd%3De%26f%3Dg"},
		{"https://login.test/start?app=1", "return_to", "/", "https://login.test/start?app=1&return_to=http%3A%2F%2Fa.test%3A81%2F"},
		{"/oauth2/start", "", "/a?b", "/oauth2/start?rd=%2Fa%3Fb"},
		{"/oauth2/start", "", "/oauth2/start?rd=%2Fa", ""}, // the page itself is behind the service: a mistake, but no endless redirect
	} {
		spec := behind(up.addr, routetable.Auth{Forward: &routetable.ForwardAuth{URL: "http://" + service.addr, LoginURL: c.login, LoginParameter: c.parameter}})
		spec.Routes[0].ErrorPages = []routetable.ErrorPage{{Body: "sorry"}} // none for a redirect
		g := startGateway(t, dataplane.Config{}, spec)
		want := 302
		if c.location == "" {
			want = 401
		}
		for _, protocol := range bothProtocols() {
			client := clientOf(t, protocol)
			client.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
			req, err := http.NewRequest(http.MethodGet, "http://"+g.addr+c.path, nil)
			if err != nil {
				t.Fatal(err)
			}
			req.Host = "a.test:81"
			a, _ := client.do(req)
			if a.StatusCode != want || a.Header.Get("Location") != c.location || a.Header.Get("Set-Cookie") != "csrf=1" || (c.location != "" && a.Header.Get("X-Secret") != "") {
				t.Errorf("%s, %s: %d %v", protocol, c.login, a.StatusCode, a.Header)
			}
		}
	}
	if n := len(up.seen()); n != 0 {
		t.Errorf("%d requests reached the upstream", n)
	}
}
