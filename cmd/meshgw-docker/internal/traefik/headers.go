package traefik

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/meshgw/meshgw/routetable"
)

// headers applies the middleware of that name.
func (c *chain) headers(d definition, o options) error {
	request := o.takeBelow("customrequestheaders")
	response := takeResponseHeaders(o, c.scheme())
	for _, headers := range []options{request, response} {
		for _, name := range headers.keys() {
			if strings.Contains(headers[name], "${") { // the gateway would read it as a placeholder
				return fmt.Errorf("the header %s contains ${, which is not supported", name)
			}
		}
	}
	if request.take("connection")+request.take("upgrade") != "" {
		c.remark(
			d,
			"the headers Connection and Upgrade are not set, because the gateway passes WebSockets on by itself",
		)
	}
	if len(o.takeBelow("sslproxyheaders"))+len(o.takeList("hostsproxyheaders")) > 0 {
		c.remark(d, trustedProxiesOnly)
	}
	maps.Copy(c.request, request)
	maps.Copy(response, c.response) // a response passes the middlewares in reverse order, so the earlier one wins
	c.response = response
	c.cors(d, o)

	host := o.take("sslhost")
	status := map[bool]int{false: 301, true: 307}[o.takeBool("ssltemporaryredirect")]
	if o.takeBool("sslredirect") && c.scheme() == "http" {
		c.route.Redirect = &routetable.Redirect{Scheme: "https", Host: host, Status: status}
	}
	return nil
}

// withoutResponseHeaders returns the options of a middleware, except for those that only set headers of responses.
func withoutResponseHeaders(middleware options) options {
	rest := maps.Clone(middleware)
	headers := rest.takeBelow("headers")
	takeResponseHeaders(headers, "")
	for key, value := range headers {
		rest["headers."+key] = value
	}
	return rest
}

// takeResponseHeaders takes the options for custom headers and security headers of responses. It returns the headers for
// a request with the given scheme.
func takeResponseHeaders(o options, scheme string) options {
	headers := o.takeBelow("customresponseheaders")
	for _, known := range []struct{ option, header, value string }{ // without a value, the option is the value
		{"framedeny", "x-frame-options", "DENY"},
		{"customframeoptionsvalue", "x-frame-options", ""},
		{"contenttypenosniff", "x-content-type-options", "nosniff"},
		{"browserxssfilter", "x-xss-protection", "1; mode=block"},
		{"custombrowserxssvalue", "x-xss-protection", ""},
		{"contentsecuritypolicy", "content-security-policy", ""},
		{"contentsecuritypolicyreportonly", "content-security-policy-report-only", ""},
		{"referrerpolicy", "referrer-policy", ""},
		{"permissionspolicy", "permissions-policy", ""},
		{"featurepolicy", "feature-policy", ""},
	} {
		if value := o.take(known.option); value != "" && (known.value == "" || isTrue(value)) {
			headers[known.header] = cmp.Or(known.value, value)
		}
	}
	seconds := cmp.Or(o.take("stsseconds"), "0")
	policy := "max-age=" + seconds
	if o.takeBool("stsincludesubdomains") {
		policy += "; includeSubDomains"
	}
	if o.takeBool("stspreload") {
		policy += "; preload"
	}
	if isForced := o.takeBool("forcestsheader"); seconds != "0" && (isForced || scheme != "http") {
		headers["strict-transport-security"] = policy
	}
	return headers
}

// cors takes the options for cross-origin requests. Without origins, it ignores the options for preflight requests, and
// the others count as unsupported.
func (c *chain) cors(d definition, o options) {
	o.take("addvaryheader") // the gateway always adds it
	origins := o.takeList("accesscontrolalloworiginlist")
	if len(origins) == 0 {
		if o.take("accesscontrolallowmethods")+o.take("accesscontrolallowheaders")+o.take("accesscontrolmaxage") != "" {
			c.remark(
				d,
				"the CORS options are ignored because they allow no origin, so the container responds to preflight requests",
			)
		}
		return
	}
	c.route.CORS = &routetable.CORS{
		Origins:       origins,
		Methods:       o.takeList("accesscontrolallowmethods"),
		Headers:       o.takeList("accesscontrolallowheaders"),
		ExposeHeaders: o.takeList("accesscontrolexposeheaders"),
		// Browsers ignore Traefik's * for requests with credentials, but the gateway would name each origin.
		Credentials: o.takeBool("accesscontrolallowcredentials") && !slices.Contains(origins, "*"),
	}
	if seconds, err := strconv.Atoi(o["accesscontrolmaxage"]); err == nil {
		o.take("accesscontrolmaxage")
		c.route.CORS.MaxAge = new(routetable.Duration(time.Duration(seconds) * time.Second))
	}
}

func headerOps(headers options) *routetable.HeaderOps {
	if len(headers) == 0 {
		return nil
	}
	ops := &routetable.HeaderOps{Set: map[string]string{}}
	for _, name := range headers.keys() {
		if headers[name] == "" {
			ops.Remove = append(ops.Remove, name)
		} else {
			ops.Set[name] = headers[name]
		}
	}
	return ops
}
