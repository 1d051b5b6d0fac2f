package admit_test

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/quota"
	"github.com/meshgw/meshgw/test/poll"
	"github.com/meshgw/meshgw/test/proxytest"
)

// accessLine has the fields of the access log that explain a rejection.
type accessLine struct {
	Status int    `json:"status"`
	Tenant string `json:"tenant"`
	Limit  string `json:"limit_name"`
}

// accessLog receives the lines of the access log.
type accessLog chan accessLine

func (l accessLog) Write(text []byte) (int, error) {
	var line accessLine
	if err := json.Unmarshal(text, &line); err == nil && line.Status != 0 {
		l <- line
	}
	return len(text), nil
}

func (l accessLog) next(t *testing.T) accessLine {
	t.Helper()
	select {
	case line := <-l:
		return line
	case <-time.After(poll.Patience):
		t.Fatal("the request was not logged")
		return accessLine{}
	}
}

// startLogged starts a gateway with the tenant acme, whose key is rightKey.
func startLogged(t *testing.T, routes string) (*proxytest.Gateway, accessLog) {
	t.Helper()
	const tenants = "tenants: [{name: acme, identify: {api_key_sha256: [\"%x\"]}}]\n"
	log := make(accessLog, 10)
	return proxytest.Start(t, proxytest.Config{
		Routes: fmt.Sprintf(tenants, sha256.Sum256([]byte("right"))) + routes,
		Log:    zerolog.New(log),
		Plane:  dataplane.Config{Limiter: &limiter{engine: quota.New(0, quota.Config{Self: 1, Incarnation: 1})}},
	}), log
}

func TestARejectionNamesItsLimitInTheLogAndItsKindInTheResponse(t *testing.T) {
	for rate, detail := range map[string]string{"1/h": "Rate limit exceeded", "1/month": "monthly quota is used up"} {
		g, log := startLogged(t, `
limits: [{name: wide, rate: 100/h, scope: node}, {name: narrow, rate: `+rate+`, scope: node}]
routes: [{name: app, respond: {status: 200}, limits: [wide, narrow]}]`)
		g.Get("/")
		if got := log.next(t); got != (accessLine{Status: 200}) {
			t.Errorf("%s: got %+v for the allowed request", rate, got)
		}
		body := g.Get("/").Body
		if got := log.next(t); got != (accessLine{Status: 429, Limit: "narrow"}) || !strings.Contains(body, detail) {
			t.Errorf("%s: got %+v and the body %s", rate, got, body)
		}
	}
}

func TestARejectionBeforeAuthenticationIsLoggedWithItsTenant(t *testing.T) {
	g, log := startLogged(t, `
routes: [{name: app, respond: {status: 200}, max_body: 1, auth: [{api_key: {query: key}}]}]`)
	for _, test := range []struct {
		target, key, body string
		want              accessLine
	}{
		{"/", "right", "large", accessLine{Status: 413, Tenant: "acme"}},
		{"/", "wrong", "large", accessLine{Status: 413}},
		{"/a%2Fb", "right", "", accessLine{Status: 400, Tenant: "acme"}},
		{"/a%2Fb?key=right", "", "", accessLine{Status: 400, Tenant: "acme"}},
	} {
		request, _ := http.NewRequest(http.MethodPost, g.URL+test.target, strings.NewReader(test.body))
		if test.key != "" {
			request.Header.Set("X-Api-Key", test.key)
		}
		response, err := g.Client.Do(request)
		if err != nil {
			t.Fatal(err)
		}
		response.Body.Close()
		if got := log.next(t); got != test.want {
			t.Errorf("%+v: got %+v", test, got)
		}
	}
}
