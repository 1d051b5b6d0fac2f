package routetable_test

import (
	"cmp"
	"fmt"
	"os"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/test/repo"
)

func allRouteKeys() (keys []routetable.RouteKey) {
	for _, s := range routetable.KeySubjects {
		keys = append(keys, s.Keys...)
	}
	return keys
}

func TestEveryKeyOfARouteHasOneRow(t *testing.T) {
	t.Parallel()
	rows := map[string]int{}
	for _, key := range allRouteKeys() {
		rows[key.Name]++
	}
	for f := range reflect.TypeFor[routetable.Route]().Fields() {
		if n := rows[keyOf(f)]; n != 1 {
			t.Errorf("keys.go has %d rows for the key %s, want one", n, keyOf(f))
		}
		delete(rows, keyOf(f))
	}
	for name := range rows {
		t.Errorf("keys.go has a row for %s, but a route has no such key", name)
	}
}

func TestNoClientMayBypassAGuard(t *testing.T) {
	t.Parallel()
	for _, key := range routetable.RouteKeys(routetable.Guard) {
		if key.Has(routetable.EnvoyDirect | routetable.GRPCApplies | routetable.GRPCIgnores) {
			t.Errorf("%s is a guard, but its row lets Envoy or gRPC clients bypass the nodes", key.Name)
		}
	}
}

// stepsScript returns the declaration of the steps in the status page's script.
func stepsScript() string {
	titles := []string{
		routetable.StepMatch:    "Match",
		routetable.StepAccess:   "Check access",
		routetable.StepLimits:   "Apply limits",
		routetable.StepAction:   "Run the action",
		routetable.StepRequest:  "Send the request",
		routetable.StepResponse: "Send the response",
		routetable.StepLog:      "Write the log",
	}
	keys := allRouteKeys()
	slices.SortStableFunc(keys, func(a, b routetable.RouteKey) int { return cmp.Compare(a.Position, b.Position) })
	names := make([][]string, len(titles))
	for _, key := range keys {
		names[key.Step] = append(names[key.Step], strconv.Quote(key.Name))
	}
	var script strings.Builder
	for step := routetable.StepMatch; int(step) < len(titles); step++ {
		fmt.Fprintf(&script, "  [%q, [%s]],\n", titles[step], strings.Join(names[step], ", "))
	}
	return "const steps = [\n" + script.String() + "];"
}

var stepsDeclaration = regexp.MustCompile(`(?s)const steps = \[.*?\n\];`)

func TestTheStatusPageHasTheStepsOfAllKeys(t *testing.T) {
	t.Parallel()
	path := repo.Path(t, "node/admin/ui/settings.js")
	script, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if *update {
		script = stepsDeclaration.ReplaceAllLiteral(script, []byte(stepsScript()))
		if err := os.WriteFile(path, script, 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if string(stepsDeclaration.Find(script)) != stepsScript() {
		t.Errorf("%s: the steps are outdated: 'go generate ./...' writes them", path)
	}
}
