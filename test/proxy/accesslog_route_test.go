package proxy_test

import (
	"bufio"
	"encoding/json"
	"maps"
	"net"
	"slices"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/routetable"
)

// requestLine is a part of a line of the access log.
type requestLine struct {
	Status  int               `json:"status"`
	Headers map[string]string `json:"request_headers"`
}

// requestLines stops the gateway, and returns its access log.
func (g *gateway) requestLines(t *testing.T) (all []requestLine) {
	t.Helper()
	g.stop()
	for text := range strings.Lines(g.log.String()) {
		if !strings.Contains(text, `"request_id"`) {
			continue
		}
		var line requestLine
		if err := json.Unmarshal([]byte(text), &line); err != nil {
			t.Fatalf("%q: %v", text, err)
		}
		all = append(all, line)
	}
	return all
}

func TestARouteCanLeaveItsSuccessfulRequestsOutOfTheLog(t *testing.T) {
	t.Parallel()
	up := startRecorder(t, func(head string, c net.Conn, r *bufio.Reader) bool {
		return always("HTTP/1.1 "+head[len("GET /"):][:3]+" Status\r\nContent-Length: 0\r\n\r\n")(head, c, r)
	})
	spec := inUS(up.addr)
	spec.Routes = append(spec.Routes, routetable.Route{
		Name: "health", Hosts: []string{"health"}, Upstream: "up", AccessLog: &routetable.AccessLog{SkipSuccessful: true},
	})
	eu, us := pair(t, spec, nil)
	c := eu.dial(t)
	for _, status := range []string{"200", "302", "404", "500"} {
		c.send("GET /" + status + " HTTP/1.1\r\nHost: health\r\n\r\n").answer("GET")
	}
	c.send("GET /201 HTTP/1.1\r\nHost: other\r\n\r\n").answer("GET")
	for _, g := range []*linked{eu, us} {
		var got []int
		for _, line := range g.requestLines(t) {
			got = append(got, line.Status)
		}
		slices.Sort(got)
		if want := []int{201, 404, 500}; !slices.Equal(got, want) {
			t.Errorf("the log has the statuses %v, want %v", got, want)
		}
	}
}

func TestTheLogShowsChosenRequestHeadersButNoAPIKey(t *testing.T) {
	t.Parallel()
	spec := behind(startRecorder(t, nil).addr, routetable.Auth{APIKey: &routetable.APIKey{Header: "X-Key"}})
	spec.Routes[0].AccessLog = &routetable.AccessLog{RequestHeaders: []string{"User-Agent", "x-key", "x-twice", "x-long", "x-missing"}}
	g := startGateway(t, dataplane.Config{}, spec)
	fields := "user-agent: a \"b\"\r\nX-Twice: 1\r\nX-Other: c\r\nX-Twice: 2\r\nX-Long: " + strings.Repeat("l", 2000) + "\r\n"
	g.ask(t, fields+"X-Key: acme-key\r\n")
	g.ask(t, fields+"X-Key: wrong-key\r\n")
	want := map[string]string{"user-agent": `a "b"`, "x-key": "(hidden)", "x-twice": "1, 2", "x-long": strings.Repeat("l", 1024)}
	got := g.requestLines(t)
	if len(got) != 2 || !maps.Equal(got[0].Headers, want) || !maps.Equal(got[1].Headers, want) {
		t.Errorf("got %v, want two lines with %v", got, want)
	}
}

func TestHeadersThatAnotherGatewayHasSetAreNotLogged(t *testing.T) {
	t.Parallel()
	spec := inUS(startRecorder(t, nil).addr)
	spec.Routes[0].AccessLog = &routetable.AccessLog{RequestHeaders: []string{"x-token"}}
	spec.Routes[0].RequestHeaders = &routetable.HeaderOps{Set: map[string]string{"x-token": "s3cret"}}
	eu, us := pair(t, spec, nil)
	eu.ask(t, "X-Token: sent\r\n")
	if got := eu.requestLines(t); len(got) != 1 || got[0].Headers["x-token"] != "sent" {
		t.Errorf("the client's node has logged %v", got)
	}
	if got := us.requestLines(t); len(got) != 1 || got[0].Headers != nil {
		t.Errorf("the endpoint's node has logged %v", got)
	}
}
