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
	name        string
	make        func(*traffic, *rand.Rand) rule
	leastJudged floors
}

// floors say, for each promise of a rule, what percentage of the responses after a fault has to be judged in a run of many
// seeds. They are at most two thirds of the usual shares.
type floors map[string]int

// allRules lists the rules. To add a rule, write its file and append a line here.
func allRules() []namedRule {
	return []namedRule{
		{"failover", failoverRule, floors{"failover": 45}},
		{"affinity", affinityRule, floors{"affinity": 55}},
		{"budget", budgetRule, floors{budgetExcess: 55, budgetRejection: 20}},
		{"connections", connectionsRule, floors{"connections": 60, "connections: delivery": 10}},
		{"quiet", quietRule, floors{rateRejection: 20, slotRejection: 20, oneRejection: 25, standingShare: 60}},
		{"greedy", greedyRule, floors{"no excess: leased rate": 55, "no excess: small rate": 55, "no excess: slots": 55}},
		{"daily", dailyRule, floors{dailyExcess: 55, dailyRejection: 20}},
		{"dns", dnsRule, floors{"dns": 60, "dns: region": 18}},
		{"backups", backupsRule, floors{"backups": 60}},
		{"lifetimes", lifetimesRule, floors{"lifetimes": 35}},
		{"resumption", resumptionRule, floors{"resumption": 30}},
		{"totals", totalsRule, floors{"totals": 60}},
		{"edits", editsRule, floors{"no excess: edited slots": 55, "no false rejection: edited slots": 20}},
		{"usedup", usedUpRule, floors{firstRequest: 60, staysUsedUp: 6}},
		{"moves", movesRule, floors{"moves": 35, "admission": 60}},
	}
}

// isSelected reports whether a rule's clients run. MESHGW_RULES can name some rules, separated by commas. The
// faults of a seed do not depend on this selection.
func (r namedRule) isSelected() bool {
	names := os.Getenv("MESHGW_RULES")
	return names == "" || slices.Contains(strings.Split(names, ","), r.name)
}

func selectedRules() []namedRule {
	return slices.DeleteFunc(allRules(), func(r namedRule) bool { return !r.isSelected() })
}

// TestClientSeeds runs scenarios in which the rules judge every response while the faults last.
//
//test:seeds
func TestClientSeeds(t *testing.T) {
	total := &summary{total: verdicts{}}
	t.Cleanup(func() { total.report(t) })
	for seed := range seeds(t, 5) {
		playWithClients(t, seed, total)
	}
}
