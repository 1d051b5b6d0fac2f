package combinations

import (
	"cmp"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/meshgw/meshgw/api"
)

var (
	onlyFlag    = flag.String("only", "", "run only the combinations with this entry")
	programFlag = flag.String("program", "", "the absolute path of the meshgw to test; by default it is built")
	seedFlag    = flag.Uint64("seed", 0, "the seed of the triples; by default it is random")
	updateFlag  = flag.Bool("update", false, "rewrite "+objectionsFile)
)

// objectionsFile lists the pairs that get an error or a warning, so that a new objection shows in review.
const objectionsFile = "testdata/objections.txt"

// selected returns the combinations that -only asks for.
func selected(all []*combination) []*combination {
	return slices.DeleteFunc(all, func(c *combination) bool { return *onlyFlag != "" && !c.uses(*onlyFlag) })
}

// singles returns the plain route, and a combination for each entry alone.
func singles() []*combination {
	all := []*combination{{}}
	for _, e := range catalogue() {
		all = append(all, variants(e)...)
	}
	return selected(all)
}

func TestSingleEntries(t *testing.T) {
	m := startMesh(t)
	found := m.run(singles())
	for c, objection := range found.objections {
		t.Errorf("validation objects to %v: %s", c, objection.Detail)
	}
	m.report(found.findings)

	// An Effect that also passes without its entry would pass in every pair, and so check nothing.
	without := slices.DeleteFunc(singles(), func(c *combination) bool { return len(c.entries) == 0 })
	for _, c := range without {
		c.leftOut = true
	}
	findings := m.run(slices.Clone(without)).findings
	for _, c := range without {
		if !slices.ContainsFunc(findings, func(f finding) bool { return f.combination == c && strings.HasPrefix(f.rule, ruleEffect) }) {
			t.Errorf("the Effect of %v also passes on a route without the entry", c)
		}
	}
}

func pairs() []*combination {
	entries := catalogue()
	var all []*combination
	for i, first := range entries {
		for _, second := range entries[i+1:] {
			all = append(all, variants(first, second)...)
		}
	}
	return selected(all)
}

func TestAllPairs(t *testing.T) {
	if testing.Short() {
		t.Skip("takes minutes; make ci runs it")
	}
	m := startMesh(t)
	found := m.run(append(singles(), pairs()...))
	t.Logf("probed %d combinations, and validation objects to %d", found.probed, len(found.objections))
	m.report(found.findings)
	if *onlyFlag == "" {
		checkExceptionsOccur(t, found.findings)
	}
}

func TestValidationObjectsToTheListedPairs(t *testing.T) {
	if testing.Short() {
		t.Skip("validates thousands of routes; make ci runs it")
	}
	m := startMesh(t)
	objections := map[*combination]api.Mistake{}
	for batch := range slices.Chunk(m.build(pairs()), batchSize) {
		_, found := m.validate(batch)
		maps.Copy(objections, found)
	}
	checkObjections(t, objections)
}

// checkObjections compares the objections with objectionsFile. With -only, it leaves the lines of other entries alone.
func checkObjections(t *testing.T, objections map[*combination]api.Mistake) {
	t.Helper()
	file, err := os.ReadFile(objectionsFile)
	if err != nil {
		t.Fatal(err)
	}
	want := slices.Collect(strings.Lines(string(file)))
	got := slices.DeleteFunc(slices.Clone(want), func(line string) bool {
		return *onlyFlag == "" || slices.Contains(strings.Fields(strings.ReplaceAll(line, ":", " ")), *onlyFlag)
	})
	for c, objection := range objections {
		severity := "error"
		if objection.Warning {
			severity = "warning"
		}
		got = append(got, fmt.Sprintf("%v: %s\n", c, severity))
	}
	slices.Sort(got)
	if *updateFlag {
		writeFile(t, ".", objectionsFile, []byte(strings.Join(got, "")))
		return
	}
	added := slices.DeleteFunc(slices.Clone(got), func(line string) bool { return slices.Contains(want, line) })
	gone := slices.DeleteFunc(want, func(line string) bool { return slices.Contains(got, line) })
	if len(added)+len(gone) > 0 {
		t.Errorf("validation now objects to\n%s\nand no longer objects to\n%s\nIf that is intended, run the test with -update.", strings.Join(added, ""), strings.Join(gone, ""))
	}
}

func skipUnlessNightly(t *testing.T) {
	t.Helper()
	if testing.Short() || os.Getenv("MESHGW_FULL") == "" {
		t.Skip("set MESHGW_FULL=1; make nightly runs it")
	}
}

func TestRandomTriples(t *testing.T) {
	skipUnlessNightly(t)
	seed := cmp.Or(*seedFlag, rand.Uint64())
	t.Logf("repeat this run with -seed %d", seed)
	random := rand.New(rand.NewPCG(seed, 0))
	entries := catalogue()
	var triples []*combination
	for range 1000 {
		drawn := random.Perm(len(entries))[:3]
		slices.Sort(drawn)
		forms := variants(entries[drawn[0]], entries[drawn[1]], entries[drawn[2]])
		triples = append(triples, forms[random.IntN(len(forms))])
	}
	m := startMesh(t)
	m.report(m.run(selected(triples)).findings)
}

// A mesh has one canary rollout at a time, so this rule is checked for single entries only.
func TestFailingCanaryIsRolledBack(t *testing.T) {
	skipUnlessNightly(t)
	m := startMesh(t)
	var findings []finding
	for _, c := range m.build(singles()) {
		if c.isProxied() && !c.uses("trial") {
			p := m.prepare([]*combination{c})[0]
			p.checkRollback()
			findings = append(findings, p.findings...)
		}
	}
	m.report(findings)
}

func (p *probe) checkRollback() {
	p.rule = ruleRollback
	p.admitted(p.get("public")) // this warms a cache
	for _, upstream := range p.upstreams {
		upstream["endpoints"] = []object{{"url": p.mesh.services.expand("$BROKEN"), "region": "eu"}}
		delete(upstream, "tls")
		delete(upstream, "protocol")
	}
	begun := p.mesh.beginTrial([]*combination{p.combination}, api.TrialOptions{Steps: "25%", For: 20 * time.Second, By: "request"})
	for {
		for range 50 {
			p.get("public")
		}
		trials, err := p.node.Admin.Trials(p.mesh.t.Context())
		if err != nil {
			p.mesh.t.Fatal(err)
		}
		if i := slices.IndexFunc(trials.Ended, func(ended api.Trial) bool { return ended.ID == begun.ID }); i >= 0 {
			end := trials.Ended[i].End
			p.expect(end.Kind == "taken_back", "the rollout ended as %s: %s", end.Kind, end.Reason)
			return
		}
		time.Sleep(100 * time.Millisecond) // the nodes compare their counts once a second
	}
}
