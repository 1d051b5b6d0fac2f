package routefile_test

import (
	"errors"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/routefile"
)

func TestAPartOfAFileKeepsItsPlaces(t *testing.T) {
	file, err := routefile.Decode(nil,
		routefile.Source{Name: "one.yaml", Data: []byte("upstreams: [{name: u, endpoints: [{url: 'http://10.0.0.1'}]}]\nroutes:\n  - {name: a, upstream: u}\n")},
		routefile.Source{Name: "two.yaml", Data: []byte("routes:\n  - {name: b, respond: {status: 200}}\n  - {name: c, upstream: nobody}\n")},
	)
	if err != nil {
		t.Fatal(err)
	}
	want := map[routetable.ID]string{
		{Kind: "upstream", Name: "u"}: "one.yaml", {Kind: "route", Name: "a"}: "one.yaml",
		{Kind: "route", Name: "b"}: "two.yaml", {Kind: "route", Name: "c"}: "two.yaml",
	}
	if got := file.Origins(); !maps.Equal(got, want) {
		t.Errorf("origins %v, want %v", got, want)
	}
	part := file.Part(func(id routetable.ID) bool { return id.Name == "c" })
	if len(part.Spec.Routes) != 1 || len(part.Spec.Upstreams) != 0 {
		t.Fatalf("part: %+v", part.Spec)
	}
	problems := part.Validate()
	if i := slices.IndexFunc(problems, func(p routetable.Problem) bool { return p.File == "two.yaml" && p.Line == 3 }); i < 0 {
		t.Errorf("got %v, want a mistake in line 3 of two.yaml", problems)
	}
}

func TestAFileSaysHowChangesAreTried(t *testing.T) {
	const routes = "routes: [{name: r, respond: {status: 200}}]\n"
	for text, want := range map[string]string{
		"trial: {share: 5%, for: 10m}":         "",
		"trial: {share: 0.5, by: header:x-id}": "",
		"trial:":                               "",
		"trial: {share: 60%}":                  "1:16: trial.share (setting/trial): expected more than 0% and up to 50%, got 60%: a larger share leaves too few clients for the comparison",
		"trial: {share: 5%, by: cookie}":       "1:24: trial.by (setting/trial): expected client_ip, tenant, header:NAME or request, got \"cookie\"",
		"trial: {share: some}":                 "1:16: trial.share: expected a share of the clients such as 5%, got \"some\"",
		"trial: {for: 10m}":                    "1:9: trial: share is missing",
		"trial: 5%":                            "1:8: trial: expected a mapping with share, for, by, got a value",
		"defaults: {setting: {share: 5%}}":     "1:12: defaults.setting: unknown key \"setting\": expected upstream, route, limit, tenant, access, listener or team",
	} {
		file, err := routefile.Decode(nil, routefile.Source{Data: []byte(text + "\n" + routes)})
		got := ""
		if err == nil {
			err = file.Validate().Err()
		}
		if problems, ok := errors.AsType[routetable.Problems](err); ok {
			got = problems[0].Error()
		}
		if got != want {
			t.Errorf("%s: got %q, want %q", text, got, want)
		}
	}
	twice := []routefile.Source{{Name: "a.yaml", Data: []byte("trial: {share: 5%}\n" + routes)}, {Name: "b.yaml", Data: []byte("trial: {share: 6%}\n")}}
	if _, err := routefile.Decode(nil, twice...); err == nil || !strings.Contains(err.Error(), "b.yaml:1:1: duplicate trial: already defined at a.yaml:1:9") {
		t.Errorf("two files: %v", err)
	}
	file, err := routefile.Decode(nil, twice[0])
	if err != nil {
		t.Fatal(err)
	}
	written, err := routefile.EncodeForPrune(nil, file.Spec, twice[0])
	if want := "\ntrial:\n  share: \"5%\"\n"; err != nil || !strings.HasSuffix(string(written), want) {
		t.Errorf("written as %s, %v", written, err)
	}
}

func TestOnlyAnEmptyListSaysThatThereAreNone(t *testing.T) {
	for text, want := range map[string]struct{ route, upstream bool }{
		"":                                     {false, false},
		"# nothing\n":                          {false, false},
		"{}\n":                                 {false, false},
		"routes:\n":                            {false, false},
		"routes:\nupstreams:\n":                {false, false},
		"defaults: {route: {priority: low}}\n": {false, false},
		"routes: []\n":                         {true, true},
		"upstreams: []\n":                      {false, true},
		"routes: []\nupstreams:\n":             {true, false},
		"upstreams: [{name: u}]\n":             {true, true},
		"upstreams: [{name: u}]\nroutes:\n":    {false, true},
		"include: [parts/*.yaml]\n":            {false, false},
		"routes: {\n":                          {false, false},
	} {
		file := routefile.Source{Name: "routes.yaml", Data: []byte(text)}
		if got := routefile.DeclaresNone(nil, routetable.KindRoute, file); got != want.route {
			t.Errorf("%q: no routes: %v", text, got)
		}
		if got := routefile.DeclaresNone(nil, routetable.KindUpstream, file); got != want.upstream {
			t.Errorf("%q: no upstreams: %v", text, got)
		}
	}
}

func TestAnEditThatDeletesSaysOfWhatThereAreNone(t *testing.T) {
	for text, want := range map[string]string{
		"":                                  "upstreams:\nroutes:\nlimits:\ntenants:\naccess:\nlisteners:\n",
		"routes:\n":                         "upstreams:\nroutes:\nlimits:\ntenants:\naccess:\nlisteners:\n",
		"routes: []\n":                      "routes: []\n",
		"routes: []\nlimits:\n":             "upstreams: []\nroutes: []\ntenants: []\naccess: []\nlisteners: []\nlimits:\n",
		"limits: [{name: slow}]\n":          "limits:\n  - name: slow\n",
		"limits: [{name: slow}]\nroutes:\n": "limits:\n  - name: slow\nroutes:\n",
	} {
		source := routefile.Source{Name: "routes.yaml", Data: []byte(text)}
		spec := new(routetable.Spec)
		if file, err := routefile.Decode(nil, source); err == nil {
			spec = file.Spec
		}
		if got, err := routefile.EncodeForPrune(nil, spec, source); err != nil || string(got) != want {
			t.Errorf("%q: got %q, %v, want %q", text, got, err, want)
		}
	}
}
