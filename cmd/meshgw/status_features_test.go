package main

import (
	"encoding/json"
	"regexp"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/api"
)

func TestStatusHasOneLineForEachFeature(t *testing.T) {
	t.Parallel()
	var out strings.Builder
	features := map[string]json.RawMessage{"second": []byte("{\n  \"entries\": 3\n}"), "first": []byte("true"), "maintenance": []byte(`["a.example","b.example"]`)}
	if err := printStatus(&out, api.Status{Features: features}, api.Mesh{}, api.Envoys{}); err != nil {
		t.Fatal(err)
	}
	if want := regexp.MustCompile(`\nmaintenance +on for a.example, b.example\nfirst +true\nsecond +\{"entries":3\}\n`); !want.MatchString(out.String()) {
		t.Errorf("got:\n%s\nwant a match of %s", out.String(), want)
	}
}
