package admin

import (
	"errors"
	"net/http"
	"testing"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/admincalls"
)

// Whatever is asked for in the query of a change is understood, within bounds, or
// refused as the client's mistake.
func FuzzQueries(f *testing.F) {
	for _, s := range []string{"dry_run=1&prune=true", "wait=all&timeout=5s", "wait=3&timeout=-1h", "mesh=yes", "version=1@a", "message=%zz", "dry-run", "wait=0;a"} {
		f.Add(s, []byte(`{"version": "1@a"}`))
	}
	f.Fuzz(func(t *testing.T, query string, doc []byte) {
		q, noQuery := admincalls.Call{Params: changeParams(), Query: changeRules}.ParseQuery(query)
		o, err := applyOptions(&request{Request: &http.Request{Header: http.Header{}}, Query: q})
		if err == nil && (o.Timeout < 0 || o.Timeout > maxWait || api.CheckWait(o.Wait) != nil) {
			t.Errorf("%q: %+v", query, o)
		}
		_, noMesh := admincalls.Call{Params: []admincalls.Param{admincalls.Mesh()}}.ParseQuery(query)
		_, noVersion := rollbackVersion(q, doc)
		for _, err := range []error{noQuery, err, noMesh, noVersion} {
			if problem, ok := errors.AsType[*api.Problem](err); err != nil && (!ok || problem.Status < 400 || problem.Status > 499) {
				t.Errorf("%q, %q: %v", query, doc, err)
			}
		}
	})
}
