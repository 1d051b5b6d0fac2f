package routefile_test

import (
	"testing"

	"github.com/meshgw/meshgw/routetable/routefile"
)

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
