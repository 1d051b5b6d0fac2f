package traefik

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/meshgw/meshgw/routetable"

	"github.com/meshgw/meshgw/cmd/meshgw-docker/internal/plan"
)

const trustedProxiesOnly = "X-Forwarded headers are trusted only from the node's --trusted-proxies"

// chain applies the middlewares of a router to the route for one alternative of its rule and one listener.
type chain struct {
	*translator
	router      *router
	alternative *term

	route             routetable.Route
	path              pathChange
	request, response map[string]string // the headers to set; an empty value removes the header

	guessLimits []routetable.Limit // the limits that the route gets if authentication follows; see limitGuesses

	detours    []routetable.Route // the routes that redirect some of the paths
	redirected []routetable.Paths // the paths of the detours
}

// newChain returns a chain whose route has Traefik's defaults.
func newChain(t *translator, r *router, alternative *term, route routetable.Route) *chain {
	route.MaxBody = new(routetable.Bytes(0))
	route.EncodedSlashes = "same_route"
	route.LeadingSlashes = "merge"
	route.UnderscoresInHeaders = true
	return &chain{
		translator:  t,
		router:      r,
		alternative: alternative,
		route:       route,
		request:     map[string]string{"x-real-ip": "${client.ip}"},
		response:    map[string]string{},
	}
}

// finish returns the route for a branch of the paths.
func (c *chain) finish(b branch) routetable.Route {
	route := c.route
	b.match.Exclude = slices.Concat(b.match.Exclude, c.redirected)
	route.Match = []routetable.Match{c.alternative.narrowed(b.match)}
	route.Rewrite = b.rewrite
	route.ResponseHeaders = headerOps(c.response)
	if route.Redirect != nil {
		route.Retries = nil
		route.BufferBody = nil
	} else {
		request := maps.Clone(c.request)
		if b.stripped != "" {
			request["x-forwarded-prefix"] = b.stripped
		}
		if host := options(request).take("host"); host != "" {
			rewrite := *cmp.Or(b.rewrite, new(routetable.Rewrite))
			rewrite.Host = host
			route.Rewrite = &rewrite
		}
		route.RequestHeaders = headerOps(request)
	}
	if len(route.Auth) > 1 {
		route.Satisfy = "all"
	}
	return route
}

// applyAll applies the middlewares in order. No request gets past a redirect, so the middlewares after it do not matter.
func (c *chain) applyAll() error {
	for _, d := range c.router.middlewares {
		if err := c.apply(d); err != nil {
			return fmt.Errorf("the middleware %s: %w", d.name, err)
		}
		if c.route.Redirect != nil {
			return nil
		}
	}
	return c.router.chainErr
}

// apply applies one middleware. An unknown option is an error, because it may be part of the protection.
func (c *chain) apply(d definition) (err error) {
	kinds := d.options.split()
	if len(kinds) != 1 {
		return errors.New("it must have exactly one type")
	}
	kind := slices.Collect(maps.Keys(kinds))[0]
	o := kinds[kind]
	o.take("") // a label such as compress=true has an option without a name
	switch kind {
	case "stripprefix", "addprefix", "replacepath", "replacepathregex":
		err = c.changePath(kind, o)
	case "redirectscheme":
		err = c.redirectScheme(o)
	case "redirectregex":
		err = c.redirectRegex(d, o)
	case "headers":
		err = c.headers(d, o)
	case "ipallowlist", "ipwhitelist":
		err = c.allow(o)
	case "basicauth":
		err = c.basicAuth(d, o)
	case "forwardauth":
		err = c.forwardAuth(d, o)
	case "ratelimit":
		err = c.rateLimit(d, o)
	case "retry":
		err = c.retry(d, o)
	case "buffering":
		err = c.buffering(d, o)
	case "compress":
		c.route.Compress = new(routetable.Compress)
	default:
		return fmt.Errorf("the type %s is not supported", kind)
	}
	if len(o) > 0 {
		return fmt.Errorf("the option %s.%s is not supported", kind, o.keys()[0])
	}
	return err
}

func (c *chain) changePath(kind string, o options) (err error) {
	before := c.path
	switch kind {
	case "stripprefix":
		c.path.strip = o.takeList("prefixes")
		o.take("forceslash") // an empty path is sent as a slash either way
	case "addprefix":
		c.path.add = o.take("prefix")
	case "replacepath":
		c.path.replacement = o.take("path")
		return nil
	case "replacepathregex":
		regex := strings.TrimSpace(o.take("regex"))
		replacement := strings.TrimSpace(o.take("replacement"))
		c.path.pattern, err = parseSubstitution(regex, replacement)
	}
	if before.pattern != nil || (kind == "replacepathregex" && before.isSet()) {
		return errors.New("replacepathregex cannot be combined with another change of the path")
	}
	stripsTwice := kind == "stripprefix" && len(before.strip) > 0
	if before.add != "" || before.replacement != "" || stripsTwice {
		return errors.New("of several changes to the path, only stripprefix followed by addprefix is supported")
	}
	return err
}

func (c *chain) allow(o options) error {
	hasList := c.route.Allow != nil
	c.route.Allow = &routetable.CIDRs{CIDRs: o.takeList("sourcerange")}
	if hasList || len(c.route.Allow.CIDRs) == 0 {
		return errors.New("a router needs exactly one list in sourcerange")
	}
	return nil
}

// rateLimit adds a limit for each client address. As in Traefik, each router counts for itself.
func (c *chain) rateLimit(d definition, o options) error {
	average, averageErr := strconv.ParseInt(cmp.Or(o.take("average"), "0"), 10, 64)
	burst, burstErr := strconv.ParseInt(cmp.Or(o.take("burst"), "1"), 10, 64)
	period, periodErr := parseDuration(cmp.Or(o.take("period"), "1s"))
	if err := cmp.Or(averageErr, burstErr, periodErr); err != nil || average == 0 { // zero means no limit
		return err
	}
	limit := routetable.Limit{
		Name:  c.plan.Name(c.router.owner.service, c.router.name+"-"+d.name),
		Rate:  &routetable.Rate{N: average, Per: period},
		Burst: new(max(burst, 1)),
		Key:   []string{"client_ip"},
	}
	if err := plan.Explain(routetable.ValidateObject(&limit)); err != nil {
		return err
	}
	c.addLimit(limit)
	limit.Name = c.plan.Name(c.router.owner.service, c.router.name+"-"+d.name+"-401")
	limit.Count = []string{"401"}
	c.guessLimits = append(c.guessLimits, limit)
	return nil
}

func (c *chain) addLimit(limit routetable.Limit) {
	c.plan.AddLimit(c.router.owner.service, c.router.label, limit)
	c.route.Limits = append(c.route.Limits, limit.Name)
}

// retry repeats requests after network errors, as Traefik does by default.
func (c *chain) retry(d definition, o options) error {
	const maxAttempts = 10
	attempts, err := strconv.Atoi(o.take("attempts"))
	if o.take("initialinterval") != "" || attempts > maxAttempts {
		c.remark(d, "the gateway makes at most 10 attempts, and ignores initialInterval")
	}
	if err != nil || attempts < 1 {
		return errors.New("attempts must be a positive number")
	}
	c.route.Retries = &routetable.Retries{
		Attempts: min(attempts, maxAttempts),
		On:       []string{"connect_failure", "reset"},
	}
	return nil
}

// buffering limits and buffers the request's body. Responses are always streamed.
func (c *chain) buffering(d definition, o options) error {
	const defaultBuffer, maxBuffer = 1 << 20, 1 << 30
	limit, limitErr := strconv.ParseInt(cmp.Or(o.take("maxrequestbodybytes"), "0"), 0, 64)
	memory, memoryErr := strconv.ParseInt(cmp.Or(o.take("memrequestbodybytes"), "0"), 0, 64)
	o.take("memresponsebodybytes")
	if o.take("maxresponsebodybytes")+o.take("retryexpression") != "" {
		c.remark(d, "maxResponseBodyBytes and retryExpression are ignored, because the gateway streams responses")
	}
	if earlier := int64(*c.route.MaxBody); limit > 0 && (earlier == 0 || limit < earlier) {
		c.route.MaxBody = new(routetable.Bytes(limit))
	}
	size := cmp.Or(int64(*c.route.MaxBody), max(memory, defaultBuffer))
	c.route.BufferBody = new(routetable.Bytes(min(size, maxBuffer)))
	return cmp.Or(limitErr, memoryErr)
}

// ownerOf returns the container that a middleware's notes and secrets belong to.
func (c *chain) ownerOf(d definition) *container { return cmp.Or(d.owner, c.router.owner) }

// remark records how a middleware differs from Traefik's.
func (c *chain) remark(d definition, text string) {
	c.plan.Remark(c.ownerOf(d).Container, Prefix+"http.middlewares."+d.name, "%s", text)
}
