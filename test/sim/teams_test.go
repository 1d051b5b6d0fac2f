package sim

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/node/members/roster"
)

const teamsService = "10.2.0.1"

// The names test and test-foo collide in products that join a team's name and an object's name with a dash.
var teamNames = []string{"test", "test-foo", "shop"}

// teamAreas has the areas that never move. The area /moving belongs to changing teams.
var teamAreas = map[string]string{
	"test":     `{hosts: api.test, path_prefixes: /shop}`,
	"test-foo": `{hosts: api.test, path_prefixes: /shop/cart, allow: 192.0.2.0/24}, {hosts: api.test, path_prefixes: /foo}`,
	"shop":     `{hosts: "*.shop.test"}`,
}

// A teamProbe is a request, and the team whose area contains it.
type teamProbe struct {
	host, path string
	team       string // empty outside all areas
	isGuarded  bool   // the area rejects the test's client
}

const ofMovingArea = "(moving)"

var teamProbes = []teamProbe{
	{host: "api.test", path: "/"},
	{host: "api.test", path: "/shopping"},
	{host: "other.test", path: "/shop"},
	{host: "shop.test", path: "/foo"},
	{host: "api.test", path: "/shop", team: "test"},
	{host: "api.test", path: "/SHOP.json", team: "test"},
	{host: "api.test", path: "/shop/list", team: "test"},
	{host: "api.test", path: "/shop/cart", team: "test-foo", isGuarded: true},
	{host: "api.test", path: "/shop/Cart;x/1", team: "test-foo", isGuarded: true},
	{host: "api.test", path: "/foo/list", team: "test-foo"},
	{host: "a.shop.test", path: "/", team: "shop"},
	{host: "a.shop.test", path: "/shop/cart", team: "shop"},
	{host: "api.test", path: "/moving/list", team: ofMovingArea},
}

// platformFile returns the operators' objects. owner gets the area /moving, and every team may use the given objects.
func platformFile(owner, uses string) string {
	file := fmt.Sprintf(`upstreams: [{name: shared, endpoints: ["http://%s:80"]}]
routes: [{name: all, upstream: shared}]
teams:
`, teamsService)
	for _, team := range teamNames {
		areas := teamAreas[team]
		if team == owner {
			areas += ", {hosts: api.test, path_prefixes: /moving}"
		}
		file += fmt.Sprintf("  - {name: %s, areas: [%s], addresses: [%s]%s}\n", team, areas, teamsService, uses)
	}
	return file
}

const (
	usesShared = ", uses: [upstream/shared]"
	noObjects  = "{routes: [], upstreams: [], limits: []}"
)

// withTeams runs a mesh that has the operators' objects, and a service that names the route of each request.
func withTeams(t *testing.T, seed uint64, f func(*world)) {
	t.Helper()
	bubble(t, scenario{seed: seed, nodes: 3, intactDisks: true, hasOwnRoutes: true}, func(w *world) {
		host := w.net.Host(teamsService)
		l, err := host.ListenStream(teamsService + ":80")
		if err != nil {
			w.t.Fatal(err)
		}
		server := &http.Server{ReadHeaderTimeout: time.Hour, Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			_, _ = io.WriteString(w, cmp.Or(r.Header.Get("X-Route"), "all")+" "+r.URL.Path)
		})}
		w.goroutines.Go(func() { _ = server.Serve(l) })
		defer host.Kill()
		defer func() { _ = server.Close() }()
		w.machines[0].mustApplyFor("", platformFile("test", usesShared), api.ApplyOptions{})
		if w.within(5*time.Second, "all tables are equal", w.equalTables) {
			f(w)
		}
	})
}

// applyFor applies a file for a team, or for the operators if team is empty.
func (m *machine) applyFor(team, file string, o api.ApplyOptions) error {
	ctx, cancel := m.world.ask()
	defer cancel()
	_, err := m.process.client.WithTeam(team).Apply(ctx, []byte(file), o)
	m.world.log.logf("%q applies at %s, prune %v: %s: %v", team, m.name, o.Prune, file, err)
	return err
}

func (m *machine) mustApplyFor(team, file string, o api.ApplyOptions) {
	if err := m.applyFor(team, file, o); err != nil {
		m.world.log.fail("%s refuses the file of %q: %v", m.name, team, err)
	}
}

// answerTo returns the status of a request, followed by the body if the status is 200.
func (m *machine) answerTo(host, path string) string {
	ctx, cancel := m.world.ask()
	defer cancel()
	request, _ := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+net.JoinHostPort(m.ip, httpPort)+path, nil)
	request.Host = host
	response, err := m.process.transport.RoundTrip(request)
	if err != nil {
		return err.Error()
	}
	defer func() { _ = response.Body.Close() }()
	if body, _ := io.ReadAll(response.Body); response.StatusCode == http.StatusOK {
		return "200 " + string(body)
	}
	return fmt.Sprint(response.StatusCode)
}

func (w *world) expectAnswer(host, path, want string) {
	for _, m := range w.machines {
		if got := m.answerTo(host, path); got != want {
			w.log.fail("%s answers %s%s with %q, want %q", m.name, host, path, got, want)
		}
	}
}

// merge heals the network, and waits until all nodes serve the same table.
func (w *world) merge() bool {
	w.heal(nil)
	return w.within(3*time.Minute, "all see all", w.allSeeAll) && w.within(time.Minute, "all tables are equal", w.equalTables)
}

// movingOwners returns the teams that have the area /moving in the node's table. A merge can leave none or several.
func (m *machine) movingOwners() (teams []string) {
	for _, team := range m.process.node.Table().Teams() {
		if slices.Contains(team.Areas[len(team.Areas)-1].PathPrefixes, "/moving") {
			teams = append(teams, team.Name)
		}
	}
	return teams
}

func (m *machine) ownersOf(p teamProbe) []string {
	switch p.team {
	case "":
		return nil
	case ofMovingArea:
		return m.movingOwners()
	}
	return []string{p.team}
}

// checkAreas checks that only an area's team serves its requests, and that the operators' route serves all others.
func (m *machine) checkAreas() (served int) {
	if ready, _ := m.process.node.Ready(); !ready {
		return 0
	}
	for _, p := range teamProbes {
		table := m.process.node.Table()
		owners := m.ownersOf(p)
		got := m.answerTo(p.host, p.path)
		var isRight bool
		switch {
		case m.process.node.Table() != table:
			continue
		case len(owners) == 0:
			isRight = got == "200 all "+p.path
		case len(owners) > 1:
			isRight = got == "503"
		case strings.HasPrefix(got, "200 "+owners[0]+"."):
			isRight = !p.isGuarded
			served++
		default:
			isRight = slices.Contains([]string{"400", "403", "404", "503"}, got)
		}
		if !isRight {
			m.world.log.fail("%s answers %+v with %q; the area belongs to %v", m.name, p, got, owners)
		}
	}
	return served
}

// randomTeamFile returns a route of a team with its objects. A quarter of the routes aim at any place, and most of those
// lie outside the team's areas.
func randomTeamFile(r *rand.Rand, team string) string {
	some := func(from ...string) string { return from[r.IntN(len(from))] }
	p := teamProbes[r.IntN(len(teamProbes))]
	for mayStray := r.IntN(4) == 0; !mayStray && p.team != team && p.team != ofMovingArea; {
		p = teamProbes[r.IntN(len(teamProbes))]
	}
	first, _, _ := strings.Cut(strings.ToLower(p.path[1:]), "/")
	name := team + "." + some("a", "b", "c", "d")
	match := some("path: '"+p.path+"'", "path_prefix: '"+p.path+"'", "path_prefix: /"+first, "path_regex: '/"+first+"/.*'")
	forward := fmt.Sprintf("request_headers: {set: {x-route: %s}}, upstream: ", name)
	action := some(fmt.Sprintf("respond: {status: 200, body: %s}", name), forward+"shared", forward+team+".up")
	extra := some("", "", ", precedence: 9", ", limits: "+team+".limit", ", deny: 10.9.9.9", ", allow: 0.0.0.0/0")
	return fmt.Sprintf(`{upstreams: [{name: %[1]s.up, endpoints: ["http://%[2]s:80"]}], `+
		`limits: [{name: %[1]s.limit, rate: 100000/s, scope: node}], `+
		`routes: [{name: %[3]s, hosts: %[4]s, match: {%[5]s}, %[6]s%[7]s}]}`,
		team, teamsService, name, p.host, match, action, extra)
}

// editForTeams makes random edits at random nodes, and returns how many were accepted.
func (w *world) editForTeams(r *rand.Rand) (accepted int) {
	for range 12 {
		team := teamNames[r.IntN(len(teamNames))]
		err := w.oneUp(r).applyFor(team, randomTeamFile(r, team), api.ApplyOptions{Prune: r.IntN(10) == 0})
		if err == nil {
			accepted++
		} else if p, ok := errors.AsType[*api.Problem](err); ok && p.Status == http.StatusInternalServerError {
			w.log.fail("an edit of %s: %v", team, err)
		}
		time.Sleep(time.Duration(r.IntN(200)) * time.Millisecond)
	}
	return accepted
}

// removeObjectsOf deletes all objects of a team, and checks that this changes no answer outside its areas.
func (w *world) removeObjectsOf(team string, at *machine) {
	before := map[teamProbe]string{}
	for _, p := range teamProbes {
		before[p] = at.answerTo(p.host, p.path)
	}
	at.mustApplyFor(team, noObjects, api.ApplyOptions{Prune: true})
	w.within(5*time.Second, "all tables are equal", w.equalTables)
	for p, want := range before {
		if slices.Equal(at.ownersOf(p), []string{team}) {
			want = "404"
		}
		w.expectAnswer(p.host, p.path, want)
	}
}

//test:seeds
func TestTheEditsOfATeamChangeNoAnswerOutsideItsAreas(t *testing.T) {
	for seed := range seeds(t, 2) {
		r := rand.New(rand.NewPCG(seed, 0))
		withTeams(t, seed, func(w *world) {
			accepted, served := 0, 0
			check := func() {
				for _, m := range w.up() {
					served += m.checkAreas()
				}
			}
			for range 4 {
				w.isolate(w.oneUp(r))
				w.applyCuts()
				for range 2 {
					// A node that has just restarted may refuse the change.
					_ = w.oneUp(r).applyFor("", platformFile(teamNames[r.IntN(len(teamNames))], usesShared), api.ApplyOptions{})
					accepted += w.editForTeams(r)
					check()
				}
				m := w.oneUp(r)
				m.kill(r)
				w.restart(m)
				time.Sleep(time.Duration(r.IntN(3000)) * time.Millisecond)
				accepted += w.editForTeams(r)
				check()
				if !w.merge() {
					return
				}
				check()
			}
			if accepted < 30 || served < 30 {
				w.log.fail("only %d edits were accepted, and teams have served only %d requests", accepted, served)
			}
			for _, i := range r.Perm(len(teamNames)) {
				w.removeObjectsOf(teamNames[i], w.oneUp(r))
			}
		})
	}
}

// cutOffLast cuts the last node off, and returns one node of each side.
func (w *world) cutOffLast() (major, minor *machine) {
	minor = w.machines[len(w.machines)-1]
	w.isolate(minor)
	w.applyCuts()
	return w.machines[0], minor
}

// expectFindings checks the codes that the doctor reports about the routes.
func (w *world) expectFindings(want ...string) {
	w.within(30*time.Second, fmt.Sprint("the doctor finds ", want), func() error {
		ctx, cancel := w.ask()
		defer cancel()
		var codes []string
		findings := w.machines[0].process.node.Doctor(ctx).Checks[0].Findings
		for _, f := range findings {
			if f.Code != "edits_overwritten" && f.Code != api.FindingHarmfulChange {
				codes = append(codes, f.Code)
			}
		}
		if !slices.Equal(codes, want) {
			return fmt.Errorf("it finds %+v", findings)
		}
		return nil
	})
}

const usingShared = "routes: [{name: test.a, hosts: api.test, match: {path_prefix: /shop}, upstream: shared}]"

func TestAGrantThatWasRemovedAcrossAPartitionStopsWorking(t *testing.T) {
	withTeams(t, 1, func(w *world) {
		major, minor := w.cutOffLast()
		major.mustApplyFor("", platformFile("test", ""), api.ApplyOptions{})
		minor.mustApplyFor("test", usingShared, api.ApplyOptions{})
		if got := minor.answerTo("api.test", "/shop"); got != "200 all /shop" {
			w.log.fail("the node that has the grant answers %q", got)
		}
		if !w.merge() {
			return
		}
		w.expectAnswer("api.test", "/shop", "503")
		w.expectFindings("team_route_broken")

		// The broken route does not keep another team from deploying.
		ctx, cancel := w.ask()
		defer cancel()
		const file = "routes: [{name: shop.a, hosts: a.shop.test, respond: {status: 204}}]"
		applied, err := major.process.client.WithTeam("shop").Apply(ctx, []byte(file), api.ApplyOptions{Wait: "all"})
		if err != nil || !applied.Wait.Done() {
			w.log.fail("another team's change: %+v, %v", applied.Wait, err)
		}

		major.mustApplyFor("", platformFile("test", usesShared), api.ApplyOptions{})
		w.merge()
		w.expectAnswer("api.test", "/shop", "200 all /shop")
		w.expectFindings()
	})
}

func TestTeamsWithSimilarNamesKeepTheirConcurrentEdits(t *testing.T) {
	withTeams(t, 1, func(w *world) {
		const file = `{upstreams: [{name: %[1]s, endpoints: ["http://` + teamsService + `:80"]}],
routes: [{name: %[1]s, hosts: api.test, match: {path_prefix: %[2]s}, upstream: %[1]s, request_headers: {set: {x-route: %[1]s}}}]}`
		major, minor := w.cutOffLast()
		major.mustApplyFor("test", fmt.Sprintf(file, "test.foo-bar", "/shop"), api.ApplyOptions{Prune: true})
		minor.mustApplyFor("test-foo", fmt.Sprintf(file, "test-foo.bar", "/foo"), api.ApplyOptions{Prune: true})
		if !w.merge() {
			return
		}
		w.expectAnswer("api.test", "/shop", "200 test.foo-bar /shop")
		w.expectAnswer("api.test", "/foo", "200 test-foo.bar /foo")
		if conflicts := major.process.node.Status().Routes.Conflicts; conflicts > 0 {
			w.log.fail("there are %d conflicts", conflicts)
		}
		w.removeObjectsOf("test", minor)
	})
}

func TestTheDoctorReportsWhatMergesAndRemovalsLeaveOfTeams(t *testing.T) {
	withTeams(t, 1, func(w *world) {
		const claim = "teams: [{name: %s, areas: [{hosts: new.test, %s}]}]"
		major, minor := w.cutOffLast()
		major.mustApplyFor("", fmt.Sprintf(claim, "one", "path_prefixes: /a"), api.ApplyOptions{})
		minor.mustApplyFor("", fmt.Sprintf(claim, "two", "path_prefixes: /a"), api.ApplyOptions{})
		w.merge()
		w.expectAnswer("new.test", "/a", "503")
		w.expectFindings("area_clash")

		major.mustApplyFor("", fmt.Sprintf(claim, "two", "path_prefixes: /b"), api.ApplyOptions{})
		w.merge()
		major, minor = w.cutOffLast()
		major.mustApplyFor("", fmt.Sprintf(claim, "one", "path_prefixes: /a, allow: 10.0.0.0/8"), api.ApplyOptions{})
		minor.mustApplyFor("", fmt.Sprintf(claim, "two", "path_prefixes: /a/open"), api.ApplyOptions{})
		w.merge()
		w.expectFindings("guard_open")

		major.mustApplyFor("test", usingShared, api.ApplyOptions{})
		withoutTeams, _, _ := strings.Cut(platformFile("", ""), "teams:")
		major.mustApplyFor("", withoutTeams+fmt.Sprintf(claim, "one", "path_prefixes: /a"), api.ApplyOptions{Prune: true})
		w.merge()
		w.expectAnswer("api.test", "/shop", "200 all /shop")
		w.expectFindings("team_removed")
		major.mustApplyFor("test", noObjects, api.ApplyOptions{Prune: true})
		w.expectFindings()

		minor.crash()
		minor.capability = roster.OldestCapability
		w.restart(minor)
		w.merge()
		w.expectFindings("teams_unsupported")
	})
}
