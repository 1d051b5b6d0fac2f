package routetable

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/meshgw/meshgw/routetable/canonical"
	"github.com/meshgw/meshgw/routetable/check"
)

// IsGood reports whether a response with this status means that the endpoint is healthy.
func (h *HealthCheck) IsGood(status int) bool {
	if h.Statuses == nil {
		return status >= 200 && status <= 399
	}
	return slices.ContainsFunc(*h.Statuses, func(text string) bool {
		low, high, _ := check.Statuses(text)
		return status >= low && status <= high
	})
}

// checkPort returns the port at which an endpoint of u is checked, or 0 for the endpoint's own port.
func (u *Upstream) checkPort(e *Endpoint) int {
	if u.HealthCheck == nil {
		return 0
	}
	return cmp.Or(e.CheckPort, u.HealthCheck.Port)
}

func (v *validator) healthCheck(u *Upstream) {
	v.checkPorts(u)
	h := u.HealthCheck
	switch {
	case h == nil:
		return
	case h.GRPC != nil:
		v.grpcCheck(u)
	case h.Path != "":
		v.checkedPath(h.Path)
	default:
		v.connectionCheck(u)
	}
	if h.Host != "" {
		v.HostPort("health_check.host", h.Host)
	}
	if h.Headers != nil {
		v.headerValues("health_check.headers", *h.Headers, func(field, name, _ string) {
			if strings.EqualFold(name, "host") {
				v.errorf(field, "the Host header is set by health_check.host")
			} else {
				v.changeableHeader(field, name)
			}
		})
	}
	if h.Statuses != nil {
		v.NotEmpty("health_check.statuses", *h.Statuses)
		v.statuses("health_check.statuses", *h.Statuses)
	}
	v.checkTexts(u)
	interval := compileHealthCheck(h).Interval
	if h.FastInterval != 0 && (h.FastInterval < Duration(100*time.Millisecond) || h.FastInterval > interval) {
		v.errorf("health_check.fast_interval", "expected 100ms to the interval, %s, got %s", interval, h.FastInterval)
	}
	if h.Interval != 0 && h.Interval < Duration(100*time.Millisecond) {
		v.errorf("health_check.interval", "expected at least 100ms, got %s", h.Interval)
	}
	v.OptionalRange("health_check.unhealthy_after", int64(h.UnhealthyAfter), 100)
	v.OptionalRange("health_check.healthy_after", int64(h.HealthyAfter), 100)
}

// checkPorts checks where the health checks of u connect.
func (v *validator) checkPorts(u *Upstream) {
	h := valueOr(u.HealthCheck, HealthCheck{})
	v.OptionalRange("health_check.port", int64(h.Port), 65535)
	for i, e := range u.Endpoints {
		at := check.Element("endpoints", i)
		v.OptionalRange(at+".check_port", int64(e.CheckPort), 65535)
		switch isSocket := strings.HasPrefix(e.URL, socketPrefix); {
		case e.CheckPort != 0 && u.HealthCheck == nil:
			v.errorf(at+".check_port", "needs health_check")
		case e.SkipCheck && e.CheckPort != 0:
			v.errorf(at+".check_port", "cannot be combined with skip_check")
		case e.SkipCheck && u.HealthCheck == nil && !e.Backup:
			v.warnf(warnNoEffect, at+".skip_check", "has no effect, because the upstream has no health_check")
		case e.SkipCheck:
		case isSocket && e.CheckPort != 0:
			v.errorf(at+".check_port", "a unix socket has no host at which this port could be checked")
		case isSocket && h.Port != 0:
			v.errorf(at+".url", "a unix socket has no host at which health_check.port could be checked")
		case isSocket && h.TLS:
			v.errorf(at+".url", "TLS is not used on unix sockets: remove health_check.tls")
		}
	}
}

// checkTexts checks what a health check sends and expects.
func (v *validator) checkTexts(u *Upstream) {
	h := u.HealthCheck
	switch {
	case h.Send == "":
	case u.Protocol != protocolTCP:
		v.errorf("health_check.send", "needs an upstream with protocol: tcp")
	case h.Path != "":
		v.errorf("health_check.send", "cannot be combined with path, which makes the check an HTTP request")
	case h.Expect == "":
		v.errorf("health_check.send", "needs expect, the text that the answer must contain")
	case len(h.Send) > check.MaxText:
		v.errorf("health_check.send", "expected at most %d bytes, got %d", check.MaxText, len(h.Send))
	case strings.HasSuffix(h.Send, `\n`):
		v.errorf(
			"health_check.send",
			`ends with a backslash and the letter n: YAML reads \n as a line break only between double quotes`,
		)
	}
	switch {
	case h.Expect != "" && h.GRPC != nil:
		v.errorf("health_check.expect", "cannot be combined with grpc: a gRPC health check has its own status")
	case len(h.Expect) > check.MaxText:
		v.errorf("health_check.expect", "expected at most %d bytes, got %d", check.MaxText, len(h.Expect))
	}
}

// connectionCheck rejects the keys of an HTTP request in a check that only opens a connection. checkTexts handles send.
func (v *validator) connectionCheck(u *Upstream) {
	allowed := []string{
		"interval", "fast_interval", "timeout", "unhealthy_after", "healthy_after", "port", "strict", "tls", "send",
	}
	if u.Protocol == protocolTCP {
		allowed = append(allowed, "expect")
	}
	for _, key := range keysExcept("health_check.", u.HealthCheck, allowed...) {
		v.errorf(key, "needs health_check.path: without a path, the check sends no HTTP request")
	}
}

// statuses checks a list of statuses, classes and ranges.
func (v *validator) statuses(list string, statuses []string) {
	for i, status := range statuses {
		if _, _, ok := check.Statuses(status); !ok {
			v.errorf(
				check.Element(list, i),
				"expected a status, a class or a range, such as 200, 2xx or 200-299, got %q",
				status,
			)
		}
	}
}

func (v *validator) checkedPath(target string) {
	path, _, _ := strings.Cut(target, "?")
	switch {
	case len(path) > check.MaxText:
		v.errorf("health_check.path", "expected at most %d bytes before the query, got %d", check.MaxText, len(path))
	case !canonical.IsPath(path) || !check.IsHeaderValue(target) || strings.ContainsAny(target, " #"):
		v.errorf(
			"health_check.path",
			"expected a path that begins with /, without // or dot segments and with or without a query, got %q",
			target,
		)
	}
}

func (v *validator) grpcCheck(u *Upstream) {
	h := u.HealthCheck
	if h.Path != "" {
		v.errorf("health_check.grpc", "expected path or grpc, got both")
	}
	if protocol, known := upstreamProtocol(u.Protocol); known && !protocol.IsHTTP2() {
		v.errorf("health_check.grpc", "needs an upstream with protocol h2c or h2")
	}
	if h.Statuses != nil {
		v.errorf(
			"health_check.statuses",
			"applies only to HTTP checks with a path: a gRPC health check has its own status",
		)
	}
	if len(h.GRPC.Service) > 256 {
		v.errorf("health_check.grpc.service", "expected at most 256 bytes")
	}
}
