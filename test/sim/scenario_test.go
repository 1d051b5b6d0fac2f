package sim

import (
	"math/rand/v2"
	"time"
)

// scenario is what one seed determines.
type scenario struct {
	seed    uint64
	nodes   int
	regions []string // of the nodes in turn; none = all are in eu
	steps   []step

	profile   string // of gossip; the default is lan
	largeMesh int    // see node.Environment; the default is 4

	forgetFailedAfter time.Duration // the nodes' setting of that name

	summary *summary // gets the verdicts; may be nil

	hasClients   bool // the rules judge responses, and the ledger does not judge tables
	intactDisks  bool // a crash never damages files
	hasOwnRoutes bool // the test applies routes that the ledger does not know
	enrolled     bool // nodes have automatic mesh certificates, and admit machines with tokens
	ownKeyrings  bool // each node has a keyring file in its data directory, so that the keys can differ
	certificates bool // nodes share automatic certificates, but order none
}

// step is one action on the mesh. It has its own random generator, so that other steps do
// not change it.
type step struct {
	after time.Duration // time since the previous step
	do    func(*world, *rand.Rand)
	rng   *rand.Rand
}

func draw(seed uint64) scenario {
	r := rand.New(rand.NewPCG(seed, 0))
	s := scenario{seed: seed, nodes: 3 + r.IntN(5)}
	if r.IntN(12) == 0 {
		s.nodes = 8 + r.IntN(13)
	}
	all := actions()
	total := 0
	for _, d := range all {
		total += d.weight
	}
	for i := range 10 + r.Uint64N(25) {
		n := r.IntN(total)
		at := 0
		for n >= all[at].weight {
			n -= all[at].weight
			at++
		}
		s.steps = append(s.steps, step{after: pause(r), do: all[at].do, rng: rand.New(rand.NewPCG(seed, i+1))})
	}
	return s
}

// pause returns a random pause, often a short one, so that steps happen while earlier ones
// still have effects.
func pause(r *rand.Rand) time.Duration {
	scale := []time.Duration{time.Millisecond, 20 * time.Millisecond, 500 * time.Millisecond, 4 * time.Second, 12 * time.Second}
	return time.Duration(r.Int64N(int64(scale[r.IntN(len(scale))])))
}

type action struct {
	weight int
	do     func(*world, *rand.Rand)
}

func actions() []action {
	return []action{
		{10, (*world).edit},
		{4, (*world).remove},
		{3, (*world).rollBack},
		{4, (*world).burst},
		{3, (*world).changeNetwork},
		{3, (*world).cut},
		{3, (*world).split},
		{4, (*world).heal},
		{2, (*world).killDuringEdit},
		{4, (*world).killOne},
		{2, (*world).leave},
		{7, (*world).revive},
		{2, (*world).slow},
		{2, (*world).setClock},
		{2, (*world).loseDisk},
		{2, (*world).mendDisk},
	}
}
