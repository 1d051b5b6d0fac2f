package routefile_test

import (
	"strings"
	"testing"
)

func TestAURLDoesNotTakeOverTheUpstreamOfAnotherRoute(t *testing.T) {
	t.Parallel()
	const (
		upstream = "upstreams: {name: api, endpoints: 'a.test:1'}\n"
		api      = "{name: api, hosts: api.test, upstream: 'b.test:1'}"
		pay      = "{name: pay, upstream: api}"
	)
	for _, c := range []struct {
		stored, applied string
		clashes         bool
	}{
		{upstream + "routes: " + pay, "routes: " + api, true},
		{upstream + "routes: {name: pay, split: {upstream: api, weight: 1}}", "routes: " + api, true},
		{upstream, "routes: " + api, false},
		{upstream + "routes: " + pay, "routes: [" + api + ", " + pay + "]", false},
		{"routes: [" + api + ", " + pay + "]", "routes: " + api, false},
		{upstream + "routes: " + pay, upstream, false},
	} {
		stored, storedErr := readValid(c.stored)
		applied, err := readValid(c.applied)
		if storedErr != nil || err != nil {
			t.Fatal(storedErr, err)
		}
		got := applied.Clashes(stored.Spec).Brief()
		if strings.Contains(got, `upstream "api", which route "pay" uses`) != c.clashes {
			t.Errorf("%q after %q: got %q, want a clash: %t", c.applied, c.stored, got, c.clashes)
		}
	}
}
