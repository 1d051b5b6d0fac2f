package status

import (
	"sync"
	"testing"
	"testing/synctest"

	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/routefile"
	"github.com/meshgw/meshgw/test/tabletest"
)

func TestTheAuditOfGuardsFollowsTheTable(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var audit guardAudit
		for match, want := range map[string]int{"path: /admin, methods: DELETE": 1, "path_prefix: /admin": 0} {
			file, err := routefile.Decode(nil, tabletest.File(`
upstreams: [{name: app, endpoints: ["http://10.0.0.1"]}]
routes:
- {name: site, upstream: app}
- {name: admin, upstream: app, allow: [10.0.0.0/8], match: [{`+match+`}]}`))
			if err != nil {
				t.Fatal(err)
			}
			table, _ := routetable.Compile(file.Spec)
			var callers sync.WaitGroup
			for range 4 {
				callers.Go(func() {
					if found, isStale := audit.openGuards(table); isStale || len(found) != want {
						t.Errorf("%s: got %v (stale: %t), want %d open guards", match, found, isStale, want)
					}
				})
			}
			callers.Wait()
		}
	})
}
