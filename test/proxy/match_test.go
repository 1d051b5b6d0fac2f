package proxy_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/routetable"
)

func TestWithoutARouteTheAnswerSaysWhetherThereAreAny(t *testing.T) {
	other := toUpstream("127.0.0.1:1")
	other.Routes[0].Hosts = []string{"other.test"}
	for want, spec := range map[string]*routetable.Spec{"503 This gateway has no routes yet.": {}, "404 No route matches the request.": other} {
		g := startGateway(t, dataplane.Config{}, spec)
		status, detail, _ := strings.Cut(want, " ")
		a, body := g.ask(t, "")
		if fmt.Sprint(a.StatusCode) != status || !strings.Contains(body, detail) || a.Header.Get("Cache-Control") != "no-store" {
			t.Errorf("got %d %v %s, want %s", a.StatusCode, a.Header, body, want)
		}
		if again := a.Header.Get("Retry-After"); (again != "") != (status == "503") {
			t.Errorf("%s: Retry-After %q", want, again)
		}
		g.stop()
	}
}
