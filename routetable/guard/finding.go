package guard

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/meshgw/meshgw/routetable/match"
)

// Kind says how a request gets from a protected route to an open route.
type Kind uint8

// The kinds of findings.
const (
	Override Kind = iota // both routes match the request, and the open route wins
	OtherHost
	OtherListener
	OtherMethod
)

// A Finding says that a route serves requests of a protected route without one of its guards.
type Finding[R any] struct {
	Kind            Kind
	Open, Protected *match.Match[R]

	// Blamed is Open if its route has changed, and otherwise Protected.
	Blamed *match.Match[R]
	// Fault names both routes and an example request.
	Fault string
	// Cures says how to protect the request, and how to accept the finding.
	Cures string
	// ExemptFrom is the value of exempt_from with which the open route accepts all findings about it.
	ExemptFrom []string

	// These describe the example. The path is empty if the search for it was given up. The other fields are empty unless
	// they matter.
	path, host, listener, method string
}

// completeFindings chooses the route to blame and the wording of each finding.
func (a *audit[R]) completeFindings() []Finding[R] {
	hosts := a.neededHosts()
	for i := range a.findings {
		f := &a.findings[i]
		open, protected := a.Describe(f.Open.Of), a.Describe(f.Protected.Of)
		f.Blamed = f.Protected
		if a.isChanged(open.Of) {
			f.Blamed = f.Open
		}
		f.ExemptFrom = slices.Clone(open.ExemptFrom)
		for _, r := range a.found[open] {
			f.ExemptFrom = append(f.ExemptFrom, r.Name)
		}
		f.Fault = fmt.Sprintf("route %q serves %s without the %s of route %q",
			open.Name, f.request(), open.MissingGuard(protected.Of), protected.Name)
		f.Cures = fmt.Sprintf("%s. If it is meant to, add exempt_from: %s to %q",
			a.cure(f, hosts[protected]), yamlList(f.ExemptFrom), open.Name)
	}
	return a.findings
}

// neededHosts returns, by protected route, the value of hosts that cures all findings about a host.
func (a *audit[R]) neededHosts() map[*Route[R]][]string {
	all := map[*Route[R]][]string{}
	for _, f := range a.findings {
		if f.host != "" {
			protected := a.Describe(f.Protected.Of)
			all[protected] = append(all[protected], a.Describe(f.Open.Of).Hosts...)
		}
	}
	for protected, hosts := range all {
		hosts = append(hosts, protected.Hosts...)
		slices.Sort(hosts)
		all[protected] = slices.Compact(hosts)
	}
	return all
}

func (f *Finding[R]) request() string {
	text := cmp.Or(f.path, "some paths (the patterns are too many or too complex to rule that out)")
	switch {
	case f.method != "":
		return f.method + " " + text + ", which services may take for another method,"
	case f.listener != "":
		return text + " on the listener " + f.listener
	case f.host == "*":
		return text + " for every other host"
	case f.host != "":
		return text + " for " + f.host
	}
	return text
}

// cure returns the change that keeps the guard in force. hosts is what the protected route must list.
func (a *audit[R]) cure(f *Finding[R], hosts []string) string {
	open, protected := a.Describe(f.Open.Of), a.Describe(f.Protected.Of)
	switch {
	case f.Kind == OtherMethod:
		return fmt.Sprintf("add %s to the methods of %q", missingSubstitutes(f.Protected.Methods()), protected.Name)
	case f.Kind == OtherListener:
		return fmt.Sprintf("give %q the listeners of %q", protected.Name, open.Name)
	case f.Kind == Override && !protected.RefusesAll && a.search.IsWithin(f.Open, f.Protected):
		if open.Owner != protected.Owner {
			return fmt.Sprintf("give %q the same guards and the same source", open.Name)
		}
		return fmt.Sprintf("give %q the same guards", open.Name)
	}
	var keys []string
	if f.host != "" {
		if len(hosts) > MaxTried {
			keys = append(keys, fmt.Sprintf("the hosts of %q as well", open.Name))
		} else {
			keys = append(keys, "hosts: "+yamlList(hosts))
		}
	}
	if f.Open.MayPrecede(f.Protected) {
		keys = append(keys, fmt.Sprint("precedence: ", f.Open.Precedence+1))
	}
	return fmt.Sprintf("give %q %s", protected.Name, strings.Join(keys, " and "))
}

// missingSubstitutes names the methods that a match must list as well.
func missingSubstitutes(methods []string) string {
	var missing []string
	for _, s := range substitutes {
		isReplaced := func(method string) bool { return slices.Contains(s.replaces, method) }
		if slices.ContainsFunc(methods, isReplaced) && !slices.Contains(methods, s.method) {
			missing = append(missing, s.method)
		}
	}
	return strings.Join(missing, " and ")
}

// yamlList returns a list that can be pasted into a route file.
func yamlList(values []string) string {
	quoted := make([]string, len(values))
	for i, value := range values {
		quoted[i] = value
		if strings.ContainsAny(value, "*[:") || value == "null" {
			quoted[i] = strconv.Quote(value)
		}
	}
	return "[" + strings.Join(quoted, ", ") + "]"
}
