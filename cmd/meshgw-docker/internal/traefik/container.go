package traefik

import (
	"errors"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/meshgw/meshgw/cmd/meshgw-docker/internal/engine"
	"github.com/meshgw/meshgw/cmd/meshgw-docker/internal/plan"
)

// container has the labels of an enabled container, with Traefik's defaults.
type container struct {
	*engine.Container
	service *plan.Service

	routers, services, middlewares map[string]options

	// hasRouters and hasServices are true if the labels define routers or services, and false for Traefik's defaults.
	hasRouters, hasServices bool
	hasTCPRouters           bool

	digest     string // a digest of its routers and their middlewares
	isMisspelt bool   // Traefik would reject its labels
	isClosed   bool   // all of its routers respond with 503
}

// errClosed closes a router without a report, because its container is not ready or its wrong label has been reported.
var errClosed = errors.New("the container gets no requests")

// knownLabel matches the labels that Traefik accepts, as far as they begin with http, tcp, udp or docker. The options of a
// middleware are checked when a router uses that middleware.
var knownLabel = regexp.MustCompile(`^(?:` + strings.Join([]string{
	`http\.routers\.[^.]+\.(?:rule|rulesyntax|priority|entrypoints|service|middlewares|parentrefs|observability\..+)`,
	`http\.routers\.[^.]+\.tls(?:\.certresolver|\.options|\.domains\[\d+\]\.(?:main|sans))?`,
	`http\.services\.[^.]+\.(?:middlewares|(?:weighted|highestrandomweight|mirroring|failover)\..+)`,
	`http\.services\.[^.]+\.loadbalancer\.(?:server\.(?:port|scheme|url|weight|preservepath)|strategy|passhostheader|serverstransport)`,
	`http\.services\.[^.]+\.loadbalancer\.(?:sticky|healthcheck|passivehealthcheck|responseforwarding)(?:\..+)?`,
	`http\.middlewares\.[^.]+\.(?:addprefix|basicauth|buffering|chain|circuitbreaker|compress|contenttype|digestauth|encodedcharacters|errors|` +
		`forwardauth|grpcweb|headers|inflightreq|ipallowlist|ipwhitelist|passtlsclientcert|plugin|ratelimit|redirectregex|redirectscheme|` +
		`replacepath|replacepathregex|retry|stripprefix|stripprefixregex)(?:\..+)?`,
	`http\.serverstransports\..+`,
	`(?:tcp|udp)\.(?:routers|services|middlewares|serverstransports)\..+`,
	`docker\.(?:network|lbswarm|allownonrunning)`,
}, "|") + `)$`)

// checkedLabel matches the labels that must be known. Traefik ignores a label such as traefik.routers.app.middlewares, but
// that label was clearly meant for a router.
var checkedLabel = regexp.MustCompile(`^(?:http|tcp|udp|docker\.)|routers?\.|middleware`)

// labelsOf returns Traefik's labels of a container, without their prefix.
func labelsOf(c *engine.Container) options {
	all := options{}
	for _, name := range slices.Sorted(maps.Keys(c.Labels)) { // two names can differ only in case
		if key, ok := strings.CutPrefix(strings.ToLower(name), Prefix); ok {
			all[key] = c.Labels[name]
		}
	}
	return all
}

// read returns the labels of a container, or nil if Traefik's labels do not expose it.
func (t *translator) read(s *plan.Service, from *engine.Container) *container {
	labels := labelsOf(from)
	value, hasEnable := labels["enable"]
	if !hasEnable && len(labels) > 0 && !t.settings.ExposedByDefault {
		t.plan.Remark(
			from,
			Prefix+"enable",
			"the container is not served without this label, unless you set --traefik-exposed-by-default",
		)
		return nil
	}
	if len(labels) == 0 || (hasEnable && !isTrue(value)) {
		return nil
	}
	c := &container{Container: from, service: s}
	if _, ok := from.Labels[plan.LabelHosts]; ok {
		c.middlewares = labels.takeBelow("http.middlewares").split()
		t.plan.Remark(from, plan.LabelHosts, "this label replaces the container's Traefik routers")
		return c
	}
	t.checkSpelling(c, labels)
	t.checkOtherGuards(c)
	c.middlewares = labels.takeBelow("http.middlewares").split()
	c.routers = labels.takeBelow("http.routers").split()
	c.services = labels.takeBelow("http.services").split()
	c.hasRouters = len(c.routers) > 0
	c.hasServices = len(c.services) > 0
	c.hasTCPRouters = len(maps.Clone(labels).takeBelow("tcp.routers")) > 0
	labels.take("enable")
	if labels.take("docker.network") == "" && len(from.Addresses) > 1 {
		t.plan.Remark(
			from,
			Prefix+"docker.network",
			"the container has several networks; if Traefik's provider names a network, name it in --network",
		)
	}
	for _, key := range labels.keys() {
		t.plan.Fault(from, Prefix+key, "the label is not supported")
	}
	if c.hasRouters || c.hasServices || len(labels) == 0 { // otherwise it is a TCP service, or has labels of Traefik 1
		c.addDefaults()
	}
	return c
}

// checkSpelling closes a container if Traefik would reject one of its labels, and removes that label.
func (t *translator) checkSpelling(c *container, labels options) {
	for _, key := range labels.keys() {
		if fault := spellingFault(key, labels[key]); fault != "" {
			t.plan.Fault(c.Container, Prefix+key, "%s; all routers of the container respond with 503", fault)
			c.isMisspelt = true
			c.isClosed = true
			delete(labels, key)
		}
	}
}

// checkOtherGuards closes a container whose meshgw labels may ask for a guard, because its routers would lack that guard.
func (t *translator) checkOtherGuards(c *container) {
	for _, label := range slices.Sorted(maps.Keys(c.Labels)) {
		if plan.MayGuard(label) {
			t.plan.Fault(
				c.Container,
				label,
				"the label does not apply to Traefik's routers; all routers of the container respond with 503, because the label may guard them",
			)
			c.isClosed = true
		}
	}
}

func spellingFault(key, value string) string {
	if checkedLabel.MatchString(key) && !knownLabel.MatchString(key) {
		return "the label is unknown"
	}
	rest, isRouter := strings.CutPrefix(key, "http.routers.")
	if !isRouter || value == "" {
		return ""
	}
	_, option, _ := strings.Cut(rest, ".")
	if _, err := strconv.ParseInt(value, 0, 64); option == "priority" && err != nil {
		return strconv.Quote(value) + " is not a number"
	}
	return ""
}

func (c *container) addDefaults() {
	if !c.hasServices {
		c.services[defaultName(c.Container)] = options{}
	}
	if !c.hasRouters {
		c.routers[defaultName(c.Container)] = options{}
	}
}

// defaultName returns the name that Traefik gives to a container's service, router and host if its labels have none.
func defaultName(c *engine.Container) string {
	name := c.Name
	if project := c.Labels[plan.ComposeProject]; project != "" {
		name = c.Labels[plan.ComposeService] + "_" + project
	}
	isSeparator := func(r rune) bool { return (r < 'a' || r > 'z') && (r < '0' || r > '9') }
	return strings.Join(strings.FieldsFunc(strings.ToLower(name), isSeparator), "-")
}

// digest covers everything that decides which requests reach a container: its routers, the middlewares that they resolve
// to on this host, and their listeners. It leaves out response headers, so that editing them renames no set.
func (t *translator) digest(c *container) string {
	var parts []any
	for _, name := range slices.Sorted(maps.Keys(c.routers)) {
		o := maps.Clone(c.routers[name])
		var listeners []string
		for _, entryPoint := range t.entryPoints(o.takeList("entrypoints")) {
			listeners = append(listeners, t.listener(entryPoint))
		}
		slices.Sort(listeners)
		middlewares, err := t.resolve(c, o.takeList("middlewares"))
		for _, d := range middlewares {
			if rest := withoutResponseHeaders(d.options); len(rest) > 0 || len(d.options) == 0 {
				parts = append(parts, rest)
			}
		}
		parts = append(parts, name, c.ruleOf(name), o, listeners)
		parts = append(parts, err == nil, t.checkTLSOptions(o["tls.options"]) == nil)
	}
	for _, name := range slices.Sorted(maps.Keys(c.services)) {
		parts = append(parts, c.services[name]["loadbalancer.server.scheme"])
	}
	return plan.Digest(parts...)
}

func (c *container) ruleOf(router string) string {
	if rule := c.routers[router]["rule"]; rule != "" {
		return rule
	}
	return "Host(`" + defaultName(c.Container) + "`)"
}
