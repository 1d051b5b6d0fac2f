package ingress

import (
	"cmp"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/meshgw/meshgw/routetable"
)

// limitTraffic sets the limits of sizes, times and rates.
func (t *translation) limitTraffic() {
	t.route.MaxBody = t.size("proxy-body-size", "1m")
	t.bufferBodies()
	t.timeouts(t.of.seconds("proxy-read-timeout"), t.of.seconds("proxy-send-timeout"))
	t.retries()
	burst := int64(t.of.number("limit-burst-multiplier", 5))
	for _, rate := range []struct {
		name string
		per  time.Duration
	}{{"limit-rps", time.Second}, {"limit-rpm", time.Minute}} {
		if n := int64(t.of.number(rate.name, 0)); n > 0 {
			most := n*burst + 1 // nginx allows one request plus the burst
			t.limit(rate.name, routetable.Limit{Rate: &routetable.Rate{N: n, Per: rate.per}, Burst: &most})
		}
	}
	if n := t.of.number("limit-connections", 0); n > 0 {
		t.limit("limit-connections", routetable.Limit{Concurrency: n})
	}
	t.mirror()
}

// maxBufferedBody is the largest body of unknown length that gets a Content-Length. nginx writes larger bodies to disk.
const maxBufferedBody = 16 << 20

// bufferBodies gives the Service the length of each body, as nginx does by default.
func (t *translation) bufferBodies() {
	isGRPC := strings.HasPrefix(strings.ToUpper(t.of.text("backend-protocol", "")), "GRPC")
	switch {
	case isGRPC:
	case t.of.text("proxy-request-buffering", "on") == "off":
		t.route.BufferBody = new(routetable.Bytes(0))
	default:
		t.route.BufferBody = new(routetable.Bytes(maxBufferedBody)) // max_body ends a larger body earlier
	}
}

// limit adds a limit for each client, which all paths of the Ingress share.
func (t *translation) limit(annotation string, l routetable.Limit) {
	l.Name = t.name(t.of.Namespace, t.of.Name, strings.TrimPrefix(annotation, "limit-"))
	l.Key = []string{"client_ip"}
	if !t.isValid(&l) {
		t.close(annotation, "the limit is not valid")
		return
	}
	statusKey := "limit-req-status-code"
	if l.Concurrency > 0 {
		statusKey = "limit-conn-status-code"
	}
	if status := t.config.value(statusKey, "503"); status != "429" {
		t.of.tell(annotation, "rejected requests get 429 instead of %s", status)
	}
	t.of.report(NoEffect, annotation, "the limit applies across all nodes instead of to each replica")
	t.addLimit(l)
	// nginx also counts the requests that authentication rejects.
	checksCredentials := slices.ContainsFunc(t.route.Auth, func(a routetable.Auth) bool { return a.MTLS == nil })
	if checksCredentials && l.Rate != nil {
		l.Name = t.name(t.of.Namespace, t.of.Name, strings.TrimPrefix(annotation, "limit-")+"-401")
		l.Count = []string{"401"}
		t.addLimit(l)
	}
}

func (t *translation) addLimit(l routetable.Limit) {
	t.route.Limits = append(t.route.Limits, l.Name)
	if t.isFirst("limit " + l.Name) {
		t.plan.Table.Limits = append(t.plan.Table.Limits, l)
	}
}

// size returns the size in an annotation. Zero means no limit.
func (t *translation) size(name, otherwise string) *routetable.Bytes {
	n, ok := parseSize(t.of.text(name, otherwise))
	if !ok {
		t.of.ignore(name, "expected a size such as 8m, got %q, so the limit is %s", t.of.text(name, ""), otherwise)
		n, _ = parseSize(otherwise)
	}
	return new(routetable.Bytes(n))
}

// parseSize reads a size as nginx writes it, such as 8m.
func parseSize(text string) (int64, bool) {
	digits := strings.TrimRight(strings.ToLower(text), "bkmg")
	unit := strings.TrimSuffix(strings.ToLower(text)[len(digits):], "b")
	shift := map[string]int{"k": 10, "m": 20, "g": 30}[unit]
	n, err := strconv.ParseInt(digits, 10, 64-shift)
	return n << shift, err == nil && n >= 0
}

// parseTimeout reads a time as nginx writes it, such as 60 or 10m, and limits it to what the table accepts.
func parseTimeout(text string) (time.Duration, bool) {
	if _, err := strconv.Atoi(text); err == nil {
		text += "s"
	}
	timeout, err := time.ParseDuration(text)
	return min(timeout, longestTimeout), err == nil && timeout > 0
}

// timeouts sets how long the Service may be silent. nginx limits the time between two reads or writes, and has no limit
// for a whole request.
func (t *translation) timeouts(read, write time.Duration) {
	isDefault := read == 0 && write == 0
	response := routetable.Duration(cmp.Or(read, time.Minute))
	all := routetable.Duration(t.of.seconds("proxy-next-upstream-timeout"))
	if all > 0 && all <= response {
		if isDefault {
			return // the defaults of the table also leave no time for a retry
		}
		all = response
	}
	t.route.Timeouts = &routetable.Timeouts{Response: &response, Request: &all}
	if !isDefault {
		t.route.Timeouts.Idle = new(max(response, routetable.Duration(write)))
	}
}

// retries sets after which failures another endpoint gets the request.
func (t *translation) retries() {
	const most = 10 // the table's maximum, which also replaces nginx's 0 for no limit
	words := strings.Fields(t.of.text("proxy-next-upstream", "error timeout"))
	out := &routetable.Retries{Attempts: min(cmp.Or(t.of.number("proxy-next-upstream-tries", 3), most), most)}
	for _, word := range words {
		switch word {
		case "off":
			t.route.Retries = &routetable.Retries{Attempts: 1}
			return
		case "error":
			out.On = append(out.On, "connect_failure", "reset")
		case "timeout":
			out.On = append(out.On, "stalled")
		case "http_500", "http_502", "http_503", "http_504":
			out.On = append(out.On, strings.TrimPrefix(word, "http_"))
		case "invalid_header": // the gateway treats an invalid header as a reset
		default:
			t.of.tell("proxy-next-upstream", "requests are not sent again for %s", word)
		}
	}
	t.route.Retries = out
}

// mirror sends copies of all requests to a URL.
func (t *translation) mirror() {
	target := t.of.own("mirror-target")
	if target == "" {
		return
	}
	u, err := url.Parse(strings.TrimSuffix(target, "$request_uri"))
	hasVariable := strings.Contains(target[:max(0, len(target)-len("$request_uri"))], "$")
	if err != nil || !slices.Contains([]string{"http", "https"}, u.Scheme) || hasVariable {
		t.of.tell("mirror-target", "expected a URL such as https://test.example.com$request_uri, got %q", target)
		return
	}
	name := t.name(t.of.Namespace, t.of.Name, "mirror")
	to := routetable.Upstream{Name: name, Endpoints: []routetable.Endpoint{{URL: u.String()}}}
	if u.Scheme == "https" {
		to.TLS = &routetable.UpstreamTLS{InsecureSkipVerify: true}
	}
	if !t.isValid(&to) {
		return
	}
	t.of.tell("mirror-target", "copies have the Host of the request instead of %s", u.Hostname())
	t.route.Mirror = &routetable.Mirror{Upstream: name, Percent: 100}
	if t.isFirst("upstream " + name) {
		t.plan.Table.Upstreams = append(t.plan.Table.Upstreams, to)
	}
}
