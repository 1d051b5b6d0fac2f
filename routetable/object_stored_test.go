package routetable_test

import (
	"encoding/json"
	"testing"

	"github.com/meshgw/meshgw/routetable"
)

// The digest of a table depends on these bytes, so all nodes must write the same.
func TestTheStoredFormOfAWrappedRouteDoesNotChange(t *testing.T) {
	t.Parallel()
	route := &routetable.Route{Name: "a", EncodedSlashes: "same_route", Respond: &routetable.Respond{Status: 200, Body: "<&>\u2028\xff\n"}}
	plain, err := json.Marshal(route)
	if err != nil {
		t.Fatal(err)
	}
	stored, err := routetable.StoredJSON(route)
	if want := `{"name":"a","wrapped_route":` + string(plain) + `}`; err != nil || string(stored) != want {
		t.Errorf("got %s and the error %v, want %s", stored, err, want)
	}
}
