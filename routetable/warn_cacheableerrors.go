package routetable

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/meshgw/meshgw/routetable/check"
)

// maxErrorLifetime is the longest lifetime, in seconds, that an upstream's error can get without a warning.
const maxErrorLifetime = 3600

// cacheableErrors warns of each header that gives the responses of an upstream a long lifetime whatever their status.
// The gateway's own errors are never stored, so routes without an upstream are not affected.
func (v *validator) cacheableErrors(r *Route) {
	warned := map[string]bool{} // by field, because the route's headers apply to each destination
	inspect := func(at string, destination *HeaderOps) {
		all := longLifetimes("response_headers", r.ResponseHeaders)
		maps.Copy(all, longLifetimes(at, destination))
		for _, field := range slices.Sorted(maps.Keys(all)) {
			if warned[field] || !compileResponseHeaders(r.ResponseHeaders, destination).givesErrors(all[field]) {
				continue
			}
			warned[field] = true
			v.warnf(
				warnCacheableErrors,
				field,
				"lets caches keep the upstream's errors, such as 404 and 500, for more than an hour: "+
					"move the header to the route's response_headers.by_status, with statuses: [2xx, 3xx]",
			)
		}
	}
	if r.Upstream != "" || r.RoutesByTenant() {
		inspect("", nil)
	}
	for i := range r.Split {
		if r.Split[i].Upstream != "" {
			inspect(check.Element("split", i)+".response_headers", r.Split[i].ResponseHeaders)
		}
	}
}

// longLifetimes returns the headers with a long lifetime that ops gives to every status, by their field. ops may be nil.
func longLifetimes(at string, ops *HeaderOps) map[string]Field {
	found := map[string]Field{}
	if ops == nil {
		return found
	}
	for key, values := range map[string]map[string]string{"set": ops.Set, "add": ops.Add, "set_if_absent": ops.SetIfAbsent} {
		for name, value := range values {
			if check.ControlsCaches([]byte(name)) && hasLongLifetime(value) {
				found[at+"."+key+"."+name] = Field{Name: strings.ToLower(name), Value: value}
			}
		}
	}
	return found
}

// hasLongLifetime reports whether caches may reuse a response with these directives for more than maxErrorLifetime.
func hasLongLifetime(directives string) (isLong bool) {
	for directive := range strings.SplitSeq(strings.ToLower(directives), ",") {
		name, argument, hasArgument := strings.Cut(strings.TrimSpace(directive), "=")
		switch name {
		case "no-store", "no-cache":
			if !hasArgument {
				return false
			}
		case "max-age", "s-maxage":
			seconds, _ := strconv.ParseInt(strings.Trim(argument, `"`), 10, 64) // the maximum after an overflow
			isLong = isLong || seconds > maxErrorLifetime
		}
	}
	return isLong
}

// givesErrors reports whether the most common errors of a service get a header, because no later change replaces it.
func (e *HeaderEdit) givesErrors(header Field) bool {
	hasName := func(f Field) bool { return f.Name == header.Name }
	isHeader := func(f Field) bool { return hasName(f) && (f.Value == header.Value || f.Parts != nil) }
	return slices.ContainsFunc([]int{404, 500}, func(status int) bool {
		edit := e.ForStatus(status)
		sent := slices.Concat(edit.Set, edit.Add)
		if !slices.ContainsFunc(sent, hasName) {
			sent = edit.SetIfAbsent
		}
		return slices.ContainsFunc(sent, isHeader)
	})
}
