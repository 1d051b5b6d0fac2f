package e2e

import (
	"strings"
	"testing"
)

func TestAProgramKeepsItsRoutesBesideThoseOfPeople(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	a := w.start("a")
	apply := func(routes string, args ...string) (string, error) {
		t.Helper()
		return w.try("meshgw", append([]string{"routes", "apply", w.save("routes.yaml", []byte(routes)), "--admin", a.listen.Admin}, args...)...)
	}
	must := func(out string, err error) string {
		t.Helper()
		if err != nil {
			t.Fatalf("%v %s", err, out)
		}
		return out
	}
	must(apply("trial: {share: 5%, for: 10m}\nroutes: [{name: ours, match: [{path: /ours}], respond: {status: 200}}]\n", "--now"))
	must(apply("routes: [{name: theirs, match: [{path: /theirs}], respond: {status: 200}}]\n", "--source", "kubernetes"))
	answersAt := func(path string, status int) {
		t.Helper()
		if got, err := a.get(path); err != nil || got.status != status {
			t.Errorf("%s: got %d, %v, want %d", path, got.status, err, status)
		}
	}
	answersAt("/theirs", 200) // at once, and not as a trial
	must(apply("trial: {share: 5%, for: 10m}\nroutes: [{name: new, match: [{path: /new}], respond: {status: 200}}]\n", "--prune", "--now"))
	answersAt("/theirs", 200)
	answersAt("/ours", 404)
	if out := must(apply("routes: [{name: theirs, match: [{path: /theirs}], respond: {status: 201}}]\n", "--now")); !strings.Contains(out, "the controller kubernetes owns route theirs") {
		t.Errorf("no warning: %s", out)
	}
	must(apply("routes: []\n", "--source", "kubernetes"))
	answersAt("/theirs", 404)
	answersAt("/new", 200)
	if out, err := apply("routes: [{name: new, respond: {status: 200}}]\n", "--source", "kubernetes"); exitCode(err) != 1 || !strings.Contains(out, "was written by someone else") {
		t.Errorf("a name of others: %v %s", err, out)
	}
}
