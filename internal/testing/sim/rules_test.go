package sim

import (
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/routetable"
)

// A rule is a promise that clients can observe, together with the routes and the clients that test it. All fields
// are optional.
type rule struct {
	// objects are added to the route table before the clients start.
	objects routetable.Spec

	// start starts the rule's clients, usually with traffic.repeat. They report a wrong response with traffic.broken.
	start func()

	// events are drawn as steps of the scenario, together with the faults in faults_test.go.
	events []event

	// finish is called after the last response, for checks that need all responses.
	finish func()
}

// A namedRule makes a rule for one scenario. Each rule has its own random generator.
type namedRule struct {
	name string
	make func(*traffic, *rand.Rand) rule
}

// allRules lists the rules. To add a rule, write its file and append a line here.
func allRules() []namedRule {
	return []namedRule{
		{"failover", failoverRule},
		{"affinity", affinityRule},
		// One line for each rule.
		{"budget", budgetRule},
		{"connections", connectionsRule},
		{"quiet", quietRule},
		{"greedy", greedyRule},
		{"dns", dnsRule},
		{"backups", backupsRule},
		{"lifetimes", lifetimesRule},
		{"resumption", resumptionRule},
		{"totals", totalsRule},
		{"edits", editsRule},
		{"usedup", usedUpRule},
		{"moves", movesRule},
	}
}

// isSelected reports whether a rule's clients run. MESHGW_RULES can name some rules, separated by commas. The
// faults of a seed do not depend on this selection.
func (r namedRule) isSelected() bool {
	names := os.Getenv("MESHGW_RULES")
	return names == "" || slices.Contains(strings.Split(names, ","), r.name)
}

// TestClientSeeds runs scenarios in which the rules judge every response while the faults last.
//
//test:seeds
func TestClientSeeds(t *testing.T) {
	for seed := range seeds(t, 6) {
		playWithClients(t, seed)
	}
}
