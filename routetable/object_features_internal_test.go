package routetable

import (
	"fmt"
	"net/url"
	"slices"
	"testing"

	"github.com/meshgw/meshgw/routetable/check"
)

type greeting struct{ Text, Token, Unset string }

func (g *greeting) Validate(report check.Reporter) {
	report.HeaderValue("text", g.Text)
	report("", "is only a test")
}

func (g *greeting) Secrets(visit func(field string, value *string)) {
	visit("token", &g.Token)
	visit("unset", &g.Unset)
}

type greeter struct{ Greeting, Absent *greeting }

var greeterFeatures = featureFields[greeter]{{key: "greeting", index: 0}, {key: "absent", index: 1, isAction: true}}

func TestMistakesOfAFeatureHaveTheirPathInTheRoute(t *testing.T) {
	t.Parallel()
	for at, want := range map[string][]string{"": {"greeting.text", "greeting"}, "auth[1]": {"auth[1].greeting.text", "auth[1].greeting"}} {
		var got []string
		greeterFeatures.validate(at, &greeter{Greeting: &greeting{Text: "\n"}}, func(field, _ string, _ ...any) { got = append(got, field) })
		if !slices.Equal(got, want) {
			t.Errorf("got mistakes in %q, want %q", got, want)
		}
	}
}

func TestSecretsOfAFeatureAreReplaced(t *testing.T) {
	t.Parallel()
	g := &greeting{Text: "hello", Token: "1234"}
	greeterFeatures.secrets("", &greeter{Greeting: g}, func(field, value string) string { return field + "=" + value })
	if want := (greeting{Text: "hello", Token: "greeting.token=1234"}); *g != want {
		t.Errorf("got %+v, want %+v", *g, want)
	}
}

func TestOnlyActionsExcludeAnUpstream(t *testing.T) {
	t.Parallel()
	owner := &greeter{Greeting: &greeting{}}
	got := fmt.Sprint(greeterFeatures.appendActions(nil, owner), greeterFeatures.appendAll(nil, owner))
	if want := "[{absent false}] [{greeting true} {absent false}]"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestAFeatureWithoutValidateAndSecretsIsRefused(t *testing.T) {
	t.Parallel()
	defer func() {
		if recover() == nil {
			t.Error("the field was accepted")
		}
	}()
	featuresOf[struct {
		Forgetful *url.URL `json:"forgetful,omitempty"`
	}]()
}
