package routefile_test

import (
	"fmt"
	"reflect"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/routetable/routefile"
)

func TestALargeFileIsReadInStepsWithTheSameResult(t *testing.T) {
	t.Parallel()
	const routes = 500
	var objects []string
	for i := range routes {
		objects = append(objects, fmt.Sprintf(`{"name": "r%d", "respond": {"status": 200, "body": "größer €"}}`, i))
	}
	for format, text := range map[string]string{
		"YAML": "routes:\n- " + strings.Join(objects, "\n- "),
		"JSON": `{"routes": [` + strings.Join(objects, ",") + "]}",
	} {
		yields := 0
		file, err := routefile.Decode(nil, routefile.Source{Data: []byte(text), Yield: func() { yields++ }})
		if err != nil {
			t.Fatal(err)
		}
		if yields < routes || len(file.Spec.Routes) != routes {
			t.Fatalf("%s: %d yields for %d routes, want at least %d of each", format, yields, len(file.Spec.Routes), routes)
		}
		for _, r := range file.Spec.Routes {
			if want := file.Spec.Routes[0].Respond; !reflect.DeepEqual(r.Respond, want) {
				t.Errorf("%s: route %s has the response %+v, want %+v", format, r.Name, r.Respond, want)
			}
		}
	}
}

func TestAHiddenValueIsNoticedHoweverItIsWritten(t *testing.T) {
	t.Parallel()
	env := func(string) (string, bool) { return "(hidden:abc)", true }
	for value, want := range map[string]bool{
		`plain`:             false,
		`"(hidden:abc)"`:    true,
		`"\x28hidden:abc)"`: true,
		`"${VALUE}"`:        true,
	} {
		text := "defaults: {route: {request_headers: {set: {x-key: " + value + "}}}}\nroutes: [{name: a, upstream: up}]"
		file, err := routefile.Decode(env, routefile.Source{Data: []byte(text)})
		if err != nil {
			t.Fatal(err)
		}
		if got := file.MayHaveHidden(); got != want {
			t.Errorf("%s: got %t, want %t", value, got, want)
		}
	}
}
