package routetable_test

import (
	"strings"
	"testing"

	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/routefile"
)

func TestMistakesInCellsAndRegionsAreReported(t *testing.T) {
	t.Parallel()
	route := func(keys string) string {
		return "upstreams: [{name: u, endpoints: ['http://a']}]\nroutes: [{name: r, auth: {api_key: {}}, " + keys + "}]"
	}
	tenant := func(keys string) string {
		return "tenants: [{name: t, identify: {header: x-tenant, value: t}, " + keys + "}]"
	}
	for text, want := range map[string]string{
		route("cell_upstreams: {c1: u}"):                                     "needs plans or tenants",
		route("plans: pro, cell_upstreams: {}"):                              "the map is empty",
		route("plans: pro, cell_upstreams: {c1: v}"):                         `upstream "v" does not exist`,
		route("plans: pro, plan_upstreams: {pro: v}"):                        `upstream "v" does not exist`,
		route("plans: pro, cell_upstreams: {c1: ''}"):                        "expected the name of an upstream",
		route("plans: pro, cell_upstreams: {'c 1': u}"):                      "expected the name of a cell",
		route("plans: pro, plan_upstreams: {free: u}"):                       "plans does not list the plan",
		route("plans: pro, cell_upstreams: {c1: u}, respond: {status: 200}"): "cell_upstreams",
		tenant("cell: 'c 1'"):                                                "expected the name of a cell",
		tenant("regions: []"):                                                "the list is empty",
		tenant("regions: [eu, eu]"):                                          "duplicate region eu",
		tenant("regions: ['eu,uk']"):                                         "expected the name of a region",
		tenant("regions: [a" + strings.Repeat("a", 125) + ", eu]"):           "at most 128 bytes",
	} {
		file, err := routefile.Decode(nil, routefile.Source{Data: []byte(text)})
		if err != nil {
			t.Fatalf("%s: %v", text, err)
		}
		if got := routetable.Validate(file.Spec).Error(); !strings.Contains(got, want) {
			t.Errorf("%s: got %q, want %q", text, got, want)
		}
	}
}

func TestTheIntersectionOfDisjointRegionsAllowsNothing(t *testing.T) {
	t.Parallel()
	europe := routetable.NewRegionSet([]string{"eu", "uk"})
	both := europe.Intersect(routetable.NewRegionSet([]string{"us", "uk"}))
	if !both.Allows("uk") || both.Allows("eu") || both.Allows("us") || both.Allows("u") {
		t.Errorf("got the regions %s, want uk", both)
	}
	none := europe.Intersect(routetable.NewRegionSet([]string{"us"})).Intersect(routetable.RegionSet{})
	if none.Allows("eu") || none.Allows("us") || none.Allows("") {
		t.Errorf("got the regions %q, want none", none)
	}
}
