package kong

import (
	"cmp"
	"net"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/meshgw/meshgw/routetable"
)

// balance converts a Kong upstream. It returns the Host header for the endpoints, or "" if
// it is that of the client.
func (i *importer) balance(u *routetable.Upstream, from *upstream, scheme string) (host string) {
	object := "upstream/" + u.Name
	for _, why := range i.describeUnknown(object, from.Rest, upstreamAdvice()) {
		i.note(object, "%s", why)
	}
	var names []string
	for _, t := range from.Targets {
		why := i.describeUnknown(object, t.Rest, advice{"failover": "it gets requests like the others"})
		if len(why) > 0 || t.Target == "" {
			i.note(object, "a target is not imported: %s", strings.Join(why, ", "))
			continue
		}
		hostport := t.Target
		if _, _, err := net.SplitHostPort(hostport); err != nil {
			hostport = net.JoinHostPort(strings.Trim(hostport, "[]"), "8000") // Kong's default port
		}
		e := routetable.Endpoint{URL: scheme + "://" + hostport, Weight: t.Weight}
		if at := slices.IndexFunc(u.Endpoints, func(o routetable.Endpoint) bool { return o.URL == e.URL }); at >= 0 {
			u.Endpoints[at] = e // the later target replaces the earlier one
			continue
		}
		u.Endpoints = append(u.Endpoints, e)
		if name, port, err := net.SplitHostPort(hostport); err == nil {
			if _, err := netip.ParseAddr(name); err != nil {
				defaultPort := map[string]string{"http": ":80", "https": ":443"}[scheme]
				withoutPort := strings.TrimSuffix(name+":"+port, defaultPort)
				names = append(names, strings.TrimSuffix(withoutPort, "."))
			}
		}
	}
	if len(u.Endpoints) == 0 {
		i.note(object, "upstream %s has no targets: all requests to it get 503", from.Name)
	}
	u.Balance = i.policy(object, from)
	u.HealthCheck = i.healthCheck(object, from)
	switch {
	case from.HostHeader != "":
		return from.HostHeader
	case len(names) == 1 && len(u.Endpoints) == 1:
		return names[0]
	case len(names) > 0:
		return perTargetHost
	}
	return ""
}

// perTargetHost means that Kong sends each target its own name as Host header.
const perTargetHost = "*"

func (i *importer) policy(object string, from *upstream) *routetable.Balance {
	if hash := cmp.Or(from.HashOn, "none"); hash != "none" || from.Algorithm == "consistent-hashing" {
		by := &routetable.Hash{ClientIP: true}
		switch hash {
		case "ip":
		case "header":
			by = &routetable.Hash{Header: from.HashOnHeader}
		case "cookie":
			by = &routetable.Hash{Cookie: from.HashOnCookie}
		case "path":
			by = &routetable.Hash{Path: true}
		default:
			i.note(object, "hash_on %s is not supported: the client's address is used instead", hash)
		}
		return &routetable.Balance{Policy: "consistent_hash", Hash: by}
	}
	switch from.Algorithm {
	case "", "round-robin":
		return &routetable.Balance{Policy: "round_robin"}
	case "least-connections":
		return &routetable.Balance{Policy: "least_request"}
	case "latency":
		return &routetable.Balance{Policy: "ewma"}
	}
	i.note(object, "algorithm %s is not supported: round_robin is used instead", from.Algorithm)
	return &routetable.Balance{Policy: "round_robin"}
}

// healthCheck converts the active health check. Passive checks are always on in meshgw.
func (i *importer) healthCheck(object string, from *upstream) *routetable.HealthCheck {
	a := &from.Healthchecks.Active
	every := cmp.Or(a.Unhealthy.Interval, a.Healthy.Interval)
	if every <= 0 {
		return nil
	}
	if a.Type != "" && a.Type != "http" && a.Type != "https" {
		i.note(object, "health check of type %s is not imported: health_check has a path or grpc", a.Type)
		return nil
	}
	known := advice{"https_sni": "tls: {server_name: NAME}", "https_verify_certificate": ""}
	for _, why := range i.describeUnknown(object, a.Rest, known) {
		i.note(object, "health check: %s", why)
	}
	interval := max(seconds(every), routetable.Duration(100*time.Millisecond))
	return &routetable.HealthCheck{
		Path:           cmp.Or(a.HTTPPath, "/"),
		Interval:       interval,
		FastInterval:   interval, // Kong checks no faster after a failure
		Timeout:        seconds(cmp.Or(a.Timeout, 1)),
		UnhealthyAfter: min(cmp.Or(a.Unhealthy.HTTPFailures, a.Unhealthy.TCPFailures, a.Unhealthy.Timeouts), 100),
		HealthyAfter:   min(a.Healthy.Successes, 100),
	}
}

func seconds(s float64) routetable.Duration {
	return routetable.Duration(min(s, maxTimeout.Seconds()) * float64(time.Second))
}
