package main

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"testing"

	"golang.org/x/crypto/bcrypt"
)

// This file draws labels and requests, and has an oracle that says which requests a container's own labels admit. The
// oracle models a Traefik whose entry point websecure provides TLS. It shares no code with the translation.

// condition is a part of a rule, with its meaning.
type condition struct {
	text    string
	matches func(*http.Request) bool
}

func (c condition) and(other condition) condition {
	if other.text == "" {
		return c
	}
	if c.text == "" {
		return other
	}
	return condition{c.text + " && " + other.text, func(r *http.Request) bool { return c.matches(r) && other.matches(r) }}
}

type drawnRouter struct {
	rule        condition
	entryPoints string
	hasTLS      bool
	priority    int
	middlewares []int // indexes into the container's middlewares
}

// drawnLabels are either Traefik's labels, or the labels of meshgw-docker if they have no routers.
type drawnLabels struct {
	routers     []drawnRouter
	middlewares [3]string // the keys of generator.middlewares
	slip        string    // a label that Traefik rejects

	host, pathPrefix string
	isForOffice      bool
}

// generator draws the labels and requests of one site. Each site has its own domain, paths and names, so that many sites
// can share a gateway.
type generator struct {
	*rand.Rand
	site        string
	middlewares map[string]string // the option of each kind of middleware
}

func pick[T any](g *generator, choices ...T) T { return choices[g.IntN(len(choices))] }

func userLine(t *testing.T, user string) string {
	t.Helper()
	hash, err := bcrypt.GenerateFromPassword([]byte("secret"), bcrypt.MinCost)
	if err != nil {
		t.Fatal(err)
	}
	return user + ":" + string(hash)
}

// newGenerators starts the auth service, which rejects requests that require a group.
func newGenerators(t *testing.T) []*generator {
	t.Helper()
	auth := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("X-Required-Group") != "" {
			w.WriteHeader(http.StatusForbidden)
		}
	}))
	t.Cleanup(auth.Close)
	middlewares := map[string]string{
		"ann":      "basicauth.users=" + userLine(t, "ann"),
		"bob":      "basicauth.users=" + userLine(t, "bob"),
		"office":   "ipallowlist.sourcerange=192.0.2.0/24",
		"group":    "headers.customrequestheaders.X-Required-Group=admins",
		"sso":      "forwardauth.address=" + auth.URL,
		"redirect": "redirectscheme.scheme=https",
		"compress": "compress=true",
	}
	var all []*generator
	for i := range *draws {
		all = append(all, &generator{rand.New(rand.NewPCG(*seed, uint64(i))), fmt.Sprintf("s%03d", i), middlewares})
	}
	return all
}

func (g *generator) host(name string) string { return name + "." + g.site + ".test" }

func (g *generator) rule() condition {
	hostMatches := func(text, pattern string) condition {
		expression := regexp.MustCompile(`(?i)^` + pattern + `\.` + g.site + `\.test$`)
		return condition{text, func(r *http.Request) bool { return expression.MatchString(r.Host) }}
	}
	pathMatches := func(format, pattern string) condition {
		expression := regexp.MustCompile("^/" + g.site + pattern)
		return condition{fmt.Sprintf(format, "/"+g.site), func(r *http.Request) bool { return expression.MatchString(r.URL.Path) }}
	}
	a := hostMatches("Host(`"+g.host("a")+"`)", "a")
	host := pick(g, a, a, a, a, condition{},
		hostMatches("(Host(`"+g.host("a")+"`) || Host(`"+g.host("B")+"`))", "[ab]"),
		hostMatches("Host(`"+g.host("*")+"`)", "[^.]+"),
		hostMatches("HostRegexp(`^a."+g.site+".test$`)", "a"))
	everything := pathMatches("PathPrefix(`%s`)", "")
	admin := pathMatches("PathPrefix(`%s/admin`)", "/admin")
	path := pick(g, everything, everything, everything, admin, admin,
		pathMatches("Path(`%s/admin`)", "/admin$"),
		pathMatches("PathPrefix(`%s/é`)", "/é"),
		pathMatches("PathRegexp(`^%s/./x`)", "/./x"),
		everything.and(condition{"!" + admin.text, func(r *http.Request) bool { return !admin.matches(r) }}))
	none := condition{}
	further := pick(g, none, none, none, none, none, none,
		condition{"Query(`k`, `v`)", func(r *http.Request) bool { return slices.Contains(r.URL.Query()["k"], "v") }},
		condition{"Header(`X-K`, `v`)", func(r *http.Request) bool { return slices.Contains(r.Header["X-K"], "v") }},
		condition{"Method(`POST`)", func(r *http.Request) bool { return r.Method == http.MethodPost }})
	return host.and(path).and(further)
}

func (g *generator) router() drawnRouter {
	return drawnRouter{
		rule:        g.rule(),
		entryPoints: pick(g, "", "", "web", "websecure", "web,websecure", "web,websecure"),
		hasTLS:      g.IntN(5) == 0,
		priority:    pick(g, 0, 0, 0, 0, 1, 100, -5, 1_000_000, 2_000_000),
		middlewares: pick(g, nil, nil, []int{0}, []int{0}, []int{1}, []int{2}, []int{1, 2}),
	}
}

func (g *generator) traefikLabels() drawnLabels {
	l := drawnLabels{middlewares: [3]string{pick(g, "ann", "bob", "office"), pick(g, "group", "group", "redirect", "compress"), pick(g, "sso", "sso", "ann")}}
	for range 1 + g.IntN(3) {
		l.routers = append(l.routers, g.router())
	}
	if g.IntN(12) == 0 {
		l.slip = pick(g, "router.%s-0.middlewares=auth", "routers.%s-1.middleware=auth", "routers.%s-0.priority=high", "services.%s.loadbalancer.middlewares=auth")
	}
	return l
}

func (g *generator) ownLabels() drawnLabels {
	return drawnLabels{host: g.host(pick(g, "a", "b")), pathPrefix: pick(g, "/", "/"+g.site+"/admin"), isForOffice: g.IntN(2) == 0}
}

// successor returns the labels of a replica or of a later version.
func (g *generator) successor(l drawnLabels) drawnLabels {
	l.routers = slices.Clone(l.routers)
	switch change := g.IntN(5); {
	case change == 0:
	case len(l.routers) == 0:
		l = g.ownLabels()
	case change == 1:
		l.middlewares = g.traefikLabels().middlewares
	case change == 2:
		l.routers = append(l.routers, g.router())
	case change == 3:
		l.routers[0].middlewares = []int{0}
	default:
		l.routers[0] = g.router()
	}
	return l
}

// texts returns each label as KEY=VALUE.
func (g *generator) texts(l drawnLabels) []string {
	if len(l.routers) == 0 {
		network := map[bool]string{true: "192.0.2.0/24", false: "127.0.0.0/8"}[l.isForOffice]
		return []string{"meshgw.hosts=" + l.host, fmt.Sprintf("meshgw.route={match: [{path_prefix: %s}], allow: {cidrs: [%s]}}", l.pathPrefix, network)}
	}
	texts := []string{enable, "traefik.http.services." + g.site + ".loadbalancer.passhostheader=true"}
	for i, kind := range l.middlewares {
		texts = append(texts, fmt.Sprintf("%s%s-%d.%s", middleware, g.site, i, g.middlewares[kind]))
	}
	for i, r := range l.routers {
		prefix := fmt.Sprintf("%s%s-%d.", router, g.site, i)
		texts = append(texts, prefix+"rule="+r.rule.text, fmt.Sprint(prefix, "priority=", r.priority))
		if r.entryPoints != "" {
			texts = append(texts, prefix+"entrypoints="+r.entryPoints)
		}
		if r.hasTLS {
			texts = append(texts, prefix+"tls=true")
		}
		var names []string
		for _, index := range r.middlewares {
			names = append(names, fmt.Sprint(g.site, "-", index))
		}
		if len(names) > 0 {
			texts = append(texts, prefix+"middlewares="+strings.Join(names, ","))
		}
	}
	if l.slip != "" {
		texts = append(texts, "traefik.http."+fmt.Sprintf(l.slip, g.site))
	}
	return texts
}

func newRequest(method, url string, header http.Header) *http.Request {
	r := httptest.NewRequest(method, url, nil)
	r.RequestURI = ""
	if header != nil {
		r.Header = header
	}
	return r
}

func (g *generator) request() *http.Request {
	url := pick(g, "http://", "https://") + g.host(pick(g, "a", "a", "a", "A", "b", "c.a")) + "/" + g.site +
		pick(g, "/", "/admin", "/admin/x", "/administrator", "/%61dmin", "//admin", "/%C3%A9/x", "/%20/x", "/y/x") +
		pick(g, "", "", "?k=v", "?k=w&k=v", "?%6B=%76")
	r := newRequest(pick(g, http.MethodGet, http.MethodGet, http.MethodPost), url, http.Header{"X-K": pick(g, nil, []string{"v"}, []string{"w", "v"})})
	if user := pick(g, "", "", "ann", "bob"); user != "" {
		r.SetBasicAuth(user, "secret")
	}
	return r
}

// admits reports whether the labels may let a request reach their container, and whether they must. The two differ if
// several routers have the highest priority.
func (l drawnLabels) admits(sent *http.Request) (may, must bool) {
	r := sent.Clone(sent.Context())
	r.URL.Path = strings.ReplaceAll(r.URL.Path, "//", "/")
	if len(l.routers) == 0 {
		isBelow := strings.HasPrefix(r.URL.Path+"/", strings.TrimSuffix(l.pathPrefix, "/")+"/")
		may = strings.EqualFold(r.Host, l.host) && isBelow && !l.isForOffice
		return may, may
	}
	results := map[int][]bool{}
	var priorities []int
	for _, candidate := range l.routers {
		if candidate.listensTo(r) && candidate.rule.matches(r) {
			priority := candidate.priority
			if priority == 0 {
				priority = len(candidate.rule.text)
			}
			priorities = append(priorities, priority)
			results[priority] = append(results[priority], l.passes(candidate.middlewares, r))
		}
	}
	if l.slip != "" || len(priorities) == 0 {
		return false, false
	}
	winners := results[slices.Max(priorities)]
	return slices.Contains(winners, true), !slices.Contains(winners, false)
}

func (d drawnRouter) listensTo(r *http.Request) bool {
	if r.URL.Scheme == "https" {
		return d.entryPoints != "web"
	}
	return d.entryPoints != "websecure" && !d.hasTLS
}

func (l drawnLabels) passes(middlewares []int, r *http.Request) bool {
	user, _, _ := r.BasicAuth()
	requiresGroup := false
	for _, index := range middlewares {
		kind := l.middlewares[index]
		requiresGroup = requiresGroup || kind == "group"
		rejects := map[string]bool{"ann": user != "ann", "bob": user != "bob", "office": true, "sso": requiresGroup, "redirect": r.URL.Scheme == "http"}
		if rejects[kind] {
			return false
		}
	}
	return true
}
