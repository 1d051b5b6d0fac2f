package routefile_test

import (
	"slices"
	"testing"

	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/routefile"
)

// decodeWithTeams reads a route file that can include the files of two teams. The file of one team is empty.
func decodeWithTeams(t *testing.T, text string) *routefile.File {
	t.Helper()
	reader := inMemory(map[string]string{"teams/shop.yaml": "routes: [{name: shop, respond: {status: 200}}]", "new/blog.yaml": "{}"})
	sources, err := reader.Include(nil, routefile.Source{Name: "routes.yaml", Data: []byte(text)})
	if err != nil {
		t.Fatal(err)
	}
	file, err := routefile.Decode(nil, sources...)
	if err != nil {
		t.Fatal(err)
	}
	return file
}

func TestAnIncludeWithoutContentDoesNotSayThatThereAreNoRoutes(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]struct{ routes, tenants bool }{ // whether the kind is undeclared
		"include: teams/*.yaml":                     {false, false},
		"include: teams/*.yml":                      {true, true},
		"include: new/*.yaml":                       {true, true},
		"include: teams/*.yml\nlimits: [{name: l}]": {true, true},
		"include: [teams/*.yaml, tenants/*.yml]":    {false, true},
		"include: [teams/*.yaml, x/*]\ntenants: []": {false, false},
		"include: teams/*.yml\nroutes: []":          {false, false},
		"{}":                                        {true, true},
		"routes:":                                   {true, true},
	} {
		file := decodeWithTeams(t, text)
		doc, err := file.EncodeForNode()
		if err != nil {
			t.Fatal(err)
		}
		atNode, err := routefile.Decode(nil, routefile.Source{Data: doc})
		if err != nil {
			t.Fatalf("%s: %v", doc, err)
		}
		for _, kinds := range [][]string{file.Undeclared(), atNode.Undeclared()} {
			if slices.Contains(kinds, routetable.KindRoute) != want.routes || slices.Contains(kinds, routetable.KindTenant) != want.tenants {
				t.Errorf("%q, sent as %s: got the undeclared kinds %v, want %+v", text, doc, kinds, want)
			}
		}
	}
}

func TestAnIncludeThatMatchesNothingGetsAWarning(t *testing.T) {
	t.Parallel()
	got := decodeWithTeams(t, "include: [teams/*.yaml, teams/*.yml]").Validate()
	if want := `routes.yaml:1:25: warning: include: "teams/*.yml" matches no file`; got.Brief() != want {
		t.Errorf("got %q, want %q", got.Brief(), want)
	}
}
