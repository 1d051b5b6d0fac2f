package routes

import (
	"fmt"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/routetable"
)

// identifiedBy returns an identify block with one key for each of the hexadecimal digits.
func identifiedBy(digits string) string {
	var keys []string
	for _, digit := range digits {
		keys = append(keys, `"`+strings.Repeat(string(digit), 64)+`"`)
	}
	return "identify: {api_key_sha256: [" + strings.Join(keys, ", ") + "]}"
}

// release returns a route file with a guarded route, and with the tenant acme unless its settings are empty.
func release(body, settings string) string {
	const route = "routes: [{name: api, auth: {api_key: {}}, respond: {status: 200, body: %s}}]\n"
	if settings == "" {
		return fmt.Sprintf(route, body) + "tenants: []\n"
	}
	return fmt.Sprintf(route, body) + "tenants: [{name: acme, " + settings + "}]\n"
}

func hasWarning(applied api.Applied, text string) bool {
	return slices.ContainsFunc(applied.Warnings, func(m api.Mistake) bool { return strings.Contains(m.Detail, text) })
}

var (
	firstSettings = "cell: c1, " + identifiedBy("ab")

	// losses has the settings of acme that take something away from firstSettings, by the text that describes it.
	losses = map[string]string{
		"is removed":            "",
		"loses an API key":      "cell: c1, " + identifiedBy("bc"),
		"gets another identity": "cell: c1, identify: {mtls_san: acme.test}",
		"changes its cell":      "cell: c2, " + identifiedBy("ab"),
		"changes its regions":   "cell: c1, regions: [eu], " + identifiedBy("ab"),
	}
	pruning = api.ApplyOptions{Prune: true}
)

func acmeOf(r *Routes) *routetable.Tenant {
	if t := r.Table().Tenant("acme"); t != nil {
		return t.Spec
	}
	return nil
}

func bodyOf(r *Routes) string { return string(r.Table().CompiledRoute("api").Respond.Body) }

func TestRollbacksAndUndosRestoreRoutesButNoTenant(t *testing.T) {
	t.Parallel()
	for loss, settings := range losses {
		for _, command := range []string{"rollback", "undo"} {
			r := openIn(t, "", fakeNode{})
			mustApply(t, r, []byte(release("one", firstSettings)), pruning)
			first := acmeOf(r)
			mustApply(t, r, []byte(release("two", settings)), pruning)
			takeBack, version := r.Rollback, "1"
			if command == "undo" {
				takeBack, version = r.Undo, "2"
			}
			applied, err := takeBack(t.Context(), version, api.ApplyOptions{})
			if err != nil || !hasWarning(applied, "stay as they are: acme. `meshgw routes show 1@a`") {
				t.Errorf("%s after acme %s: got the warnings %v and the error %v", command, loss, applied.Warnings, err)
			}
			if got := first.LossIn(acmeOf(r)); got != loss || bodyOf(r) != "one" {
				t.Errorf("%s after acme %s: acme %q, and the body is %s", command, loss, got, bodyOf(r))
			}
		}
	}
}

func TestAnUndoOfNothingButTenantsFails(t *testing.T) {
	t.Parallel()
	r := openIn(t, "", fakeNode{})
	mustApply(t, r, []byte(release("one", firstSettings)), pruning)
	mustApply(t, r, []byte(release("one", "")), pruning)
	_, err := r.Undo(t.Context(), "2", api.ApplyOptions{})
	if problemStatus(err) != http.StatusConflict || !strings.Contains(err.Error(), "meshgw routes show 1@a") {
		t.Errorf("got %v, want 409 with the version to apply", err)
	}
}

func TestARestoredRouteMayNameARemovedTenant(t *testing.T) {
	t.Parallel()
	r := openIn(t, "", fakeNode{})
	mustApply(t, r, []byte(strings.Replace(release("one", firstSettings), "auth:", "tenants: [acme], auth:", 1)), pruning)
	mustApply(t, r, []byte(release("two", "")), pruning)
	if _, err := r.Undo(t.Context(), "2", api.ApplyOptions{}); err != nil {
		t.Fatal(err)
	}
	if rule := r.Table().CompiledRoute("api"); rule.Broken != "" || rule.AdmitsTenant(nil) || acmeOf(r) != nil {
		t.Errorf("the route is broken by %q, or is open, or the tenant is back", rule.Broken)
	}
	mustApply(t, r, []byte("limits: [{name: other, rate: 1/s}]"), api.ApplyOptions{})
}

func TestNothingIsTakenAwayOnTrial(t *testing.T) {
	t.Parallel()
	r := openIn(t, "", fakeNode{})
	mustApply(t, r, []byte("trial: {share: 5%}\n"+release("one", firstSettings)), pruning)
	for loss, settings := range losses {
		if _, _, err := r.TrialChanges([]byte(release("two", settings)), pruning); err == nil || !strings.Contains(err.Error(), "acme "+loss) {
			t.Errorf("a trial in which acme %s got the error %v", loss, err)
		}
		alone, err := r.Propose([]byte("trial: {share: 5%}\n"+release("one", settings)), pruning)
		if err != nil || !alone.IsImmediate {
			t.Errorf("a change in which only acme %s is not immediate: %v", loss, err)
		}
	}
	if _, _, err := r.TrialChanges([]byte(release("two", "plan: pro, cell: c1, "+identifiedBy("abc"))), pruning); err != nil {
		t.Errorf("a trial of a new key and a new plan: %v", err)
	}
}

func TestAWatchedFileTakesAwayAtOnceAndTriesTheRest(t *testing.T) {
	t.Parallel()
	for loss, settings := range losses {
		n := newFileNode(t, "r=one")
		n.write("trial: {share: 5%}\n" + strings.Replace(release("one", firstSettings), "auth:", "tenants: [acme], auth:", 1))
		n.start()
		mustApply(t, n.Routes, []byte(strings.Replace(release("one", firstSettings), "auth:", "tenants: [acme], auth:", 1)+"trial: {share: 5%}"), pruning)
		first := acmeOf(n.Routes)
		if settings != "" {
			settings += ", plan: pro"
		}
		n.write("trial: {share: 5%}\n" + release("two", settings))
		n.start()
		now := acmeOf(n.Routes)
		if got := first.LossIn(now); got != loss || bodyOf(n.Routes) != "one" || (now != nil && now.Plan != "") {
			t.Errorf("after acme %s: acme %q and is %+v, and the body is %s", loss, got, now, bodyOf(n.Routes))
		}
	}
}

// watchedWithTrial returns a node that has applied a watched file, to which it adds a trial block, and a function that
// replaces that file.
func watchedWithTrial(t *testing.T, content string) (n *fileNode, replace func(content string)) {
	t.Helper()
	n = &fileNode{t: t, dir: t.TempDir()}
	replace = func(content string) {
		n.write("trial: {share: 5%}\n" + content)
		n.start()
	}
	replace(content)
	return n, replace
}

func TestAWatchedFileCanTakeBackWhatItAppliedBeforeItsTrial(t *testing.T) {
	t.Parallel()
	for loss, settings := range losses {
		n, replace := watchedWithTrial(t, release("one", firstSettings))
		first := acmeOf(n.Routes)
		if settings != "" {
			settings += ", plan: pro"
		}
		replace(release("two", settings))
		replace(release("one", firstSettings))
		if now := acmeOf(n.Routes); first.LossIn(now) != "" || now.LossIn(first) != "" {
			t.Errorf("after acme %s and the file has returned, acme is %+v with the keys %v", loss, now, now.Keys())
		}
	}
}

func TestATenantThatAWatchedFileRenamesKeepsItsAccessDuringTheTrial(t *testing.T) {
	t.Parallel()
	for _, settings := range []string{identifiedBy("a"), "identify: {mtls_san: acme.test}"} {
		n, replace := watchedWithTrial(t, release("one", settings))
		replace(strings.Replace(release("two", settings), "name: acme,", "name: renamed,", 1))
		if acmeOf(n.Routes) != nil || n.Table().Tenant("renamed") == nil || bodyOf(n.Routes) != "one" {
			t.Errorf("%s: after the rename, the table is %+v", settings, n.store.Spec())
		}
		replace(release("one", settings))
		if acmeOf(n.Routes) == nil || n.Table().Tenant("renamed") != nil {
			t.Errorf("%s: after the file has returned, the table is %+v", settings, n.store.Spec())
		}
	}
}

func TestAWatchedFileMovesNoTenantToACellThatOnlyItsTrialServes(t *testing.T) {
	t.Parallel()
	file := func(cell, keys, cells string) string {
		return fmt.Sprintf(`
upstreams: [{name: u, endpoints: ["http://127.0.0.1:1"]}]
tenants: [{name: acme, plan: pro, cell: %s, %s}]
routes: [{name: api, auth: {api_key: {}}, plans: [pro], cell_upstreams: {%s}}]`, cell, identifiedBy(keys), cells)
	}
	for cell, want := range map[string]string{"c2": "c1", "moving": "moving"} {
		n, replace := watchedWithTrial(t, file("c1", "ab", "c1: u"))
		replace(file(cell, "b", "c1: u, c2: u"))
		isRefused := strings.Contains(fmt.Sprint(n.file.problems()), "new cells of these tenants: acme")
		if now := acmeOf(n.Routes); now.Cell != want || len(now.Keys()) != 1 || isRefused != (cell != want) {
			t.Errorf("after a move to %s, acme is %+v, and the problems are %v", cell, now, n.file.problems())
		}
	}
}

// killTwice lets the node die twice in a row while it serves its newest table.
func (n *mortalNode) killTwice() {
	n.start("")
	n.probation.serving(n.Table().Digest())
	n.start("")
}

func TestAChangeThatIsSetAsideStillTakesAway(t *testing.T) {
	t.Parallel()
	for loss, settings := range losses {
		n := newMortalNode(t)
		mustApply(t, n.Routes, []byte(release("one", firstSettings)), pruning)
		n.serveFor(provenAfter)
		first := acmeOf(n.Routes)
		mustApply(t, n.Routes, []byte(release("two", settings)), pruning)
		n.killTwice()
		if got := first.LossIn(acmeOf(n.Routes)); got != loss || bodyOf(n.Routes) != "one" {
			t.Errorf("after acme %s: acme %q, and the body is %s", loss, got, bodyOf(n.Routes))
		}
	}
}

func TestAChangeThatIsSetAsideClosesTheRoutesThatItGuards(t *testing.T) {
	t.Parallel()
	const route = "- {name: %[1]s, match: [{path: /%[1]s}], %[2]s respond: {status: 200}}\n"
	const guard = "allow: [10.0.0.0/8],"
	n := newMortalNode(t)
	mustApply(t, n.Routes, []byte("routes:\n"+fmt.Sprintf(route, "a", "")+fmt.Sprintf(route, "b", guard)), pruning)
	n.serveFor(provenAfter)
	next := fmt.Sprintf(route, "a", guard) + fmt.Sprintf(route, "b", guard+" priority: low,") + fmt.Sprintf(route, "c", guard)
	mustApply(t, n.Routes, []byte("access: [{name: all, deny: [192.0.2.0/24]}]\nroutes:\n"+next), pruning)
	n.killTwice()
	for name, want := range map[string]int{"a": 503, "b": 200, "c": 503} {
		if rule := n.Table().CompiledRoute(name); rule == nil || rule.Respond.Status != want {
			t.Errorf("route %s is %+v, want the status %d", name, rule, want)
		}
	}
	if n.Table().Access().Admits(netip.MustParseAddr("192.0.2.1")) {
		t.Error("the new access rule does not apply")
	}
}

func TestAChangeThatIsSetAsideAfterTwoKillsIsTriedOnceMore(t *testing.T) {
	t.Parallel()
	n := newMortalNode(t)
	n.apply("r=old")
	n.serveFor(provenAfter)
	n.apply("r=new")
	n.killTwice()
	after := func(d time.Duration, want string) {
		t.Helper()
		n.now = n.now.Add(d)
		n.retryIfDue()
		n.serves(want)
	}
	after(retryAfter-time.Second, "r=old")
	after(time.Second, "r=new")
	n.start("")
	after(time.Hour, "r=old")
	if err := n.Retry(); err != nil {
		t.Fatal(err)
	}
	n.serves("r=new")
}

func TestAnEditThatWouldMisplaceATenantIsRefused(t *testing.T) {
	t.Parallel()
	const (
		plain     = "{name: api, auth: {api_key: {}}, plans: [pro], upstream: shared}"
		divided   = "{name: api, auth: {api_key: {}}, plans: [pro], upstream: shared, cell_upstreams: {c1: own}}"
		further   = divided + ", {name: more, match: [{path: /more}], plans: [pro], "
		byKey     = further + "auth: {api_key: {}}, "
		byService = further + `upstream: docs, satisfy: all, auth: [{api_key: {}}, {forward: {url: "http://127.0.0.1:4"}}]`
	)
	table := func(routes, placement string) []byte {
		return fmt.Appendf(nil, `
upstreams:
  - {name: shared, endpoints: [{url: "http://127.0.0.1:1", region: eu}]}
  - {name: own, endpoints: [{url: "http://127.0.0.1:2", region: eu}]}
  - {name: docs, endpoints: [{url: "http://127.0.0.1:3", region: eu}]}
tenants: [{name: acme, plan: pro, %s %s}]
routes: [%s]`, placement, identifiedBy("a"), routes)
	}
	const placed = "cell: c1, regions: [eu],"
	r := openIn(t, "", fakeNode{})
	mustApply(t, r, table(plain, ""), pruning)
	mustApply(t, r, table(divided, placed), pruning)
	for routes, want := range map[string]string{
		plain: routetable.WarnIgnoresCells,
		strings.Replace(plain, "api,", "renamed,", 1): routetable.WarnIgnoresCells,
		strings.Replace(plain, "shared", "docs", 1):   routetable.WarnIgnoresCells,
		byKey + "upstream: shared}":                   routetable.WarnIgnoresCells,
		byService + "}":                               routetable.WarnAuthServiceRegion,

		byKey + "upstream: docs}":                                     "",
		byKey + "upstream: shared, ignore_warnings: [ignores-cells]}": "",
		byService + ", ignore_warnings: [auth-service-region]}":       "",
	} {
		_, err := r.Apply(t.Context(), table(routes, placed), api.ApplyOptions{Prune: true, DryRun: true})
		if (err == nil) != (want == "") || (err != nil && !strings.Contains(err.Error(), want)) {
			t.Errorf("%s: got %v, want %q", routes, err, want)
		}
	}
	if _, err := r.Rollback(t.Context(), "1", api.ApplyOptions{}); err == nil {
		t.Error("a rollback has taken the tenant out of its cell")
	}
	if _, err := r.Undo(t.Context(), "2", api.ApplyOptions{}); err == nil {
		t.Error("an undo has taken the tenant out of its cell")
	}

	const ofController = "routes: [{name: more, match: [{path: /more}], auth: {api_key: {}}, tenants: [acme], upstream: shared}]"
	mustApply(t, r, []byte(ofController), api.ApplyOptions{Source: "cluster"})
	mustApply(t, r, table(divided, "cell: c2,"), pruning) // the leak is not new
}
