package sim

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/meshgw/meshgw/api"
)

func TestADeletedRouteStaysDeletedWithoutItsTombstone(t *testing.T) {
	skipIfShort(t)
	const moreThanTombstones = 10_100
	r := rand.New(rand.NewPCG(1, 0))
	bubble(t, scenario{seed: 1, nodes: 2, intactDisks: true}, func(w *world) {
		away, busy := w.machines[0], w.machines[1]
		busy.replaceRoutes("deleted", "kept")
		w.within(5*time.Second, "all tables are equal", w.equalTables)
		time.Sleep(5 * time.Second) // until the table is saved
		away.kill(r)

		many := []string{"kept"}
		for i := range moreThanTombstones {
			many = append(many, fmt.Sprint("r", i))
		}
		busy.replaceRoutes(many...)
		busy.replaceRoutes("kept")
		for i := range 60 { // so that the history no longer has the deletions either
			busy.replaceRoutes("kept", fmt.Sprint("later", i))
		}
		w.restart(away) // settle would look for all edits in the history
		if !w.within(20*time.Second, "all see all", w.allSeeAll) || !w.within(5*time.Second, "all tables are equal", w.equalTables) {
			return
		}
		for _, m := range w.machines {
			if got := m.routeNames(); !slices.Equal(got, []string{"kept", "later59"}) {
				w.log.fail("%s has the routes %v", m.name, got)
			}
		}
	})
}

// replaceRoutes applies a table that has only the named routes.
func (m *machine) replaceRoutes(names ...string) {
	routes := make([]string, len(names))
	for i, name := range names {
		routes[i] = fmt.Sprintf(`{"name":%q,"match":[{"path":"/%s"}],"respond":{"status":200}}`, name, name)
	}
	ctx, cancel := m.world.ask()
	defer cancel()
	if _, err := m.process.client.Apply(ctx, []byte(`{"routes":[`+strings.Join(routes, ",")+`]}`), api.ApplyOptions{Prune: true}); err != nil {
		m.world.log.fail("%s rejected %d routes: %v", m.name, len(names), err)
	}
}

func (m *machine) routeNames() (names []string) {
	for _, rule := range m.process.node.Table().CompiledRoutes() {
		names = append(names, rule.Spec.Name)
	}
	slices.Sort(names)
	return names
}
