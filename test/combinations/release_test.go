package combinations

import (
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/meshgw/meshgw/api"
)

var (
	previousFlag     = flag.String("previous", "", "the absolute path of the previous release's meshgw")
	previousDocsFlag = flag.String("previous-docs", "", "the absolute path of the previous release's manual")
)

// TestTheUpgradeGuideHasEveryDifferenceToThePreviousRelease sends the same requests through a mesh of the previous
// release and a mesh of this build. Both have the same services behind them.
func TestTheUpgradeGuideHasEveryDifferenceToThePreviousRelease(t *testing.T) {
	if *previousFlag == "" {
		t.Skip("needs the previous release; make test-release runs it")
	}
	current := startMesh(t)
	c := comparison{t: t, meshes: [2]*mesh{startMeshOf(t, *previousFlag, current.provider, current.services), current}}
	c.compareCombinations(append(singles(), pairs()...))
	if *onlyFlag == "" || *onlyFlag == "manual" {
		c.compareRouteFiles(routeFilesOf(t, *previousDocsFlag))
	}
	t.Logf("compared %d requests on %d route files, and found %d differences", c.requests, c.files, len(c.differences))
	c.report()
}

// comparison collects the differences between the previous release and this build.
type comparison struct {
	t      *testing.T
	meshes [2]*mesh // of the previous release, and of this build

	files, requests int
	differences     []difference
}

// observation is what the client and the services have seen of a request, by aspect.
type observation struct {
	request string
	aspects map[string]string
}

// difference is a request that the releases treat differently.
type difference struct {
	source        string // the combination, or the place in the manual
	routes        string // the route file, as JSON
	request       string
	before, after map[string]string
}

// changed returns the aspects that differ.
func (d difference) changed() []string {
	all := slices.AppendSeq(slices.Collect(maps.Keys(d.before)), maps.Keys(d.after))
	slices.Sort(all)
	return slices.DeleteFunc(slices.Compact(all), func(aspect string) bool { return d.before[aspect] == d.after[aspect] })
}

// add records the differences between two lists of observations of the same requests.
func (c *comparison) add(source string, routes any, before, after []observation) {
	c.files++
	c.requests += len(before)
	for i := range before {
		if !maps.Equal(before[i].aspects, after[i].aspects) {
			c.addDifference(source, routes, before[i], after[i])
		}
	}
}

func (c *comparison) addDifference(source string, routes any, before, after observation) {
	file, err := json.Marshal(routes)
	if err != nil {
		c.t.Fatal(err)
	}
	c.differences = append(c.differences, difference{source, string(file), before.request, before.aspects, after.aspects})
}

// compareCombinations compares the combinations that the previous release accepts.
func (c *comparison) compareCombinations(all []*combination) {
	for batch := range slices.Chunk(c.meshes[0].build(all), batchSize) {
		accepted, _ := c.meshes[0].validate(batch)
		before := c.meshes[0].observeCombinations(accepted)
		accepted = c.upgradeCombinations(accepted)
		after := c.meshes[1].observeCombinations(accepted)
		for _, one := range accepted {
			c.add(one.String(), object{"routes": one.routes, "upstreams": one.upstreams}, before[one], after[one])
		}
	}
}

// upgradeCombinations accepts the open guards of combinations. It returns the combinations that this build then accepts.
func (c *comparison) upgradeCombinations(all []*combination) []*combination {
	all = slices.Clone(all)
	for isChanged := true; isChanged; { // validate returns only the first objection to each combination
		isChanged = false
		_, objections := c.meshes[1].validate(all)
		for one, objection := range objections {
			switch {
			case objection.Warning:
			case c.acceptOpenGuard(one.String(), one.routes, objection):
				isChanged = true
			default:
				c.t.Errorf("%v is no longer accepted: %s", one, objection.Detail)
				all = slices.DeleteFunc(all, func(other *combination) bool { return other == one })
			}
		}
	}
	return all
}

// acceptOpenGuard does what the refusal of an open guard tells users to do: it adds to the route's exempt_from or
// ignore_warnings, so that the requests can still be compared. The refusal itself counts as a difference. The result is
// false for any other mistake, and if the route already lists the name.
func (c *comparison) acceptOpenGuard(source string, routes []object, mistake api.Mistake) bool {
	i := slices.IndexFunc(routes, func(route object) bool { return mistake.Object == fmt.Sprint("route/", route["name"]) })
	if i < 0 || mistake.Name == "" {
		return false
	}
	key, value := "ignore_warnings", mistake.Name
	if found := bypassedRoute.FindStringSubmatch(mistake.Detail); found != nil {
		key, value = "exempt_from", found[1]
	}
	listed, _ := routes[i][key].([]any)
	if slices.Contains(listed, any(value)) {
		return false
	}
	accepted := observation{request: "the route file"}
	refused := observation{accepted.request, map[string]string{"refusal " + mistake.Name: mistake.Detail}}
	c.addDifference(source, routes, accepted, refused)
	routes[i][key] = append(listed, value)
	return true
}

var bypassedRoute = regexp.MustCompile(` of route "([^"]+)": .*exempt_from`)

func (m *mesh) observeCombinations(all []*combination) map[*combination][]observation {
	for _, c := range all {
		clear(c.logins) // they belong to the other mesh
	}
	var mu sync.Mutex
	seen := map[*combination][]observation{}
	inParallel(m.prepare(all), func(p *probe) {
		var own []observation
		for _, r := range p.comparedRequests() {
			own = append(own, p.observe(m.client.send(m.t.Context(), p.host(), r)))
		}
		mu.Lock()
		defer mu.Unlock()
		seen[p.combination] = own
	})
	return seen
}

// comparedRequests returns ordinary requests, rejected requests, and unusual spellings of the path.
func (p *probe) comparedRequests() []*request {
	var all []*request
	for _, resource := range []string{"public", "private", "revalidated", "compressed", "fail", "crash", "ann%40example.com/private", "a%2Bb;c=d/private"} {
		all = append(all, p.request(resource))
	}
	head := p.request("private")
	head.method = http.MethodHead
	remote := p.request("private")
	remote.node = p.mesh.nodes[1]
	remote.http2 = true
	all = append(all, head, remote, p.request("private").preflight(), p.request("echo").post("text", false), p.request("echo").tooLarge())
	for _, path := range []string{"/R%26D%3Ax%40y/private.txt", guardedPath + ";a=1/private.txt", guardedPath + ";jsessionid=1", guardedPath + "%0A", "/" + guardedPath + "/private.txt"} {
		all = append(all, p.request("").at(path))
	}
	for _, guard := range p.guards() {
		all = append(all, p.stranger(guard, "private"), p.stranger(guard, "private").with("accept", "text/html"), p.stranger(guard, "").at(guardedPath+";a=1/private.txt"))
	}
	return all
}

// observe is like mesh.observe, but also knows what varies and what is fixed with the entries of the combination.
func (p *probe) observe(x *exchange) observation {
	o := p.mesh.observe(p.host(), x)
	for _, e := range p.entries {
		for _, name := range e.Varies {
			delete(o.aspects, application+" header "+name)
		}
	}
	// A request that an endpoint drops is sent to it again only if the connection was an idle one, so calls can repeat.
	calls := p.mesh.services.callsTo(x.ID, application)
	calls = slices.CompactFunc(calls, func(a, b call) bool { return a.Endpoint == b.Endpoint })
	if p.uses("hash-path") && len(calls) == 1 {
		o.aspects["endpoint"] = calls[0].Endpoint
	}
	return o
}

// volatileHeaders have values that differ between two runs of one release, so only their presence is compared.
func volatileHeaders() []string {
	return []string{"age", "date", "ratelimit", "retry-after", "x-ratelimit-remaining", "x-ratelimit-reset", "x-request-id"}
}

// volatileText finds ports, the secrets of cookies and logins, and the remaining lifetimes of cached responses.
var volatileText = regexp.MustCompile(`(?:127\.0\.0\.1(?::|%3A)|ttl=|Max-Age=)\d+|meshgw-(?:sticky|login)-[\w-]+|[\w-]{22,}`)

// observe describes an exchange, without what differs between two runs of one release. It leaves out the wording of the
// gateway's errors, which may change.
func (m *mesh) observe(host string, x *exchange) observation {
	aspects := map[string]string{"status": fmt.Sprint(x.Status), "complete": fmt.Sprint(x.Err == nil)}
	describe := func(prefix string, header http.Header) {
		for name, values := range header {
			name = strings.ToLower(name)
			aspects[prefix+name] = volatileText.ReplaceAllString(fmt.Sprintf("%q", values), "*")
			if slices.Contains(volatileHeaders(), name) {
				aspects[prefix+name] = "present"
			}
		}
	}
	describe("response header ", x.Header)
	delete(aspects, "response header content-length") // it follows from the body
	if x.Header.Get("x-meshgw-error") == "" || !strings.HasPrefix(x.Body, "{") {
		aspects["body"] = volatileText.ReplaceAllString(errorDetail.ReplaceAllString(x.Body, ""), "*")
	}
	for _, service := range []string{application, authService, errorPages} {
		calls := m.services.callsTo(x.ID, service)
		if len(calls) == 0 {
			continue
		}
		first := slices.MinFunc(calls, func(a, b call) int { return strings.Compare(a.Target, b.Target) }) // the parts of gather arrive in any order
		aspects[service+" request"] = fmt.Sprint(first.Method, " ", first.Target, " ", first.Protocol)
		describe(service+" header ", first.Header)
	}
	return observation{fmt.Sprintf("%s %s%s at %s", x.method, host, x.path, x.node.Name), aspects}
}

// errorDetail finds the wording of an error within a gathered response, and on the error page of a login.
var errorDetail = regexp.MustCompile(`"detail":"[^"]*"|</h1>\n<p>[^<]*`)

// report fails the test for the differences that no known change covers, and for the known changes that did not occur.
// Differences in the same aspects are reported together.
func (c *comparison) report() {
	alike := map[string][]difference{}
	for _, d := range c.differences {
		if rest := unexplained(d); len(rest) > 0 {
			kind := strings.Join(rest, ", ")
			if slices.Contains(rest, "status") {
				kind = fmt.Sprintf("status, from %s to %s", d.before["status"], d.after["status"])
			}
			alike[kind] = append(alike[kind], d)
		}
	}
	for _, kind := range slices.Sorted(maps.Keys(alike)) {
		d := alike[kind][0]
		text := fmt.Sprintf("%d requests differ in %s, such as %s with %s:", len(alike[kind]), kind, d.request, d.source)
		for _, aspect := range d.changed() {
			text += fmt.Sprintf("\n  %s: %.200s, now %.200s", aspect, d.before[aspect], d.after[aspect])
		}
		c.t.Errorf("%s\n  route file: %s\nIf that is intended, describe it in CHANGELOG.md, and add it to knownChanges.", text, d.routes)
	}
	for _, change := range knownChanges() {
		if *onlyFlag == "" && !slices.ContainsFunc(c.differences, change.appliesTo) {
			c.t.Errorf("no request shows the change %q: remove it from knownChanges, or add a route to %s", change.sentence, changesFile)
		}
	}
}
