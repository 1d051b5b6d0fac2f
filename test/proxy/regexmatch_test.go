package proxy_test

import (
	"testing"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/test/tabletest"
)

func TestARegularExpressionMustMatchTheWholeValue(t *testing.T) {
	t.Parallel()
	blocked := tabletest.Respond("blocked", nil,
		routetable.Match{Headers: []routetable.NameValue{{Name: "User-Agent", ValueRegex: "curl|.*bot/.*", IgnoreCase: true}}},
		routetable.Match{Headers: []routetable.NameValue{{Name: "x-debug", ValueRegex: ".*"}}},
		routetable.Match{Query: []routetable.NameValue{{Name: "q", ValueRegex: ".*admin.*"}}},
		routetable.Match{Cookies: []routetable.NameValue{{Name: "id", ValueRegex: "[0-9]+"}}},
	)
	blocked.Respond.Status = 403
	g := startGateway(t, dataplane.Config{}, &routetable.Spec{Routes: []routetable.Route{blocked, tabletest.Respond("others", nil)}})
	for _, test := range []struct {
		target, header string
		want           int
	}{
		{"/", "User-Agent: Mozilla (BadBot/2)", 403},
		{"/", "User-Agent: curl", 403},
		{"/", "User-Agent: curl/8", 200},
		{"/", "X-Debug:", 403},
		{"/?q=an+%61dmin", "A: b", 403},
		{"/?q=%0Aadmin%FF", "A: b", 403},
		{"/?q=Admin", "A: b", 200},
		{"/", "Cookie: a=b; id=12", 403},
		{"/", "Cookie: a=b\r\nCookie: c=d\r\nCookie: id=12", 403},
		{"/", "Cookie: id=a\r\nCookie: id=12", 200},
		{"/", "Cookie: id=12a", 200},
	} {
		a, _, _ := g.dial(t).send("GET " + test.target + " HTTP/1.1\r\nHost: a.test\r\n" + test.header + "\r\n\r\n").answer("GET")
		if a.StatusCode != test.want {
			t.Errorf("%s with %s: got %d, want %d", test.target, test.header, a.StatusCode, test.want)
		}
	}
}
