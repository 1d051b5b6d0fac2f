package roster_test

import (
	"strings"
	"testing"

	"github.com/meshgw/meshgw/node/members/roster"
)

func TestADrainRequestParsesAsWritten(t *testing.T) {
	for _, a := range []roster.DrainRequest{
		{Number: 1, Of: "id", Incarnation: 7, Drain: true, By: "ops@10.0.0.1"},
		{Number: 1 << 60, Of: "id", Incarnation: 1<<32 - 1, By: "two words"},
		{Number: 2, Of: "id", Drain: true, Keep: true},
		{Of: "id"},
	} {
		if got, ok := roster.ParseDrainRequest(a.String()); !ok || got != a {
			t.Errorf("%q is read as %+v, %v", a, got, ok)
		}
	}
	long := roster.DrainRequest{Number: 1, Of: "id", By: strings.Repeat("ü", 1000)}
	if got, ok := roster.ParseDrainRequest(long.String()); !ok || got.Of != "id" {
		t.Errorf("one by a long name is read as %+v, %v", got, ok)
	}
}

func FuzzDrainRequest(f *testing.F) {
	for _, seed := range []string{"", "drain 1 id 2 ops", "drain 1  2 ops", "stop 1 id 2 ops", "undrain x id 2 ops", "drain 1 id -2 ops", "drain 1 id 2", "drain 1 \xa5kj 2 ops"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		a, ok := roster.ParseDrainRequest(text)
		if !ok {
			return
		}
		if again, ok := roster.ParseDrainRequest(a.String()); !ok || again.Of != a.Of || again.Drain != a.Drain || again.Number != a.Number {
			t.Errorf("%q is %+v, then %+v", text, a, again)
		}
	})
}
