package routetable_test

import (
	"strings"
	"testing"

	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/routefile"
	"github.com/meshgw/meshgw/test/tabletest"
)

func TestALimitThatNothingUsesGetsAWarning(t *testing.T) {
	t.Parallel()
	const (
		limit = "limits: [{name: api, rate: 10/s}]\n"
		route = "routes: [{name: a, hosts: a.test, respond: {status: 200}}]\n"
	)
	decode := func(text string) *routefile.File {
		file, err := routefile.Decode(nil, tabletest.File(text))
		if err != nil {
			t.Fatal(err)
		}
		return file
	}
	for text, warns := range map[string]bool{
		limit + route: true,
		limit:         false, // for the routes of other files

		limit + "routes: [{name: a, limits: api, respond: {status: 200}}]":                 false,
		limit + route + "teams: [{name: t, areas: [{hosts: b.test}], uses: [secret/api]}]": true,
		limit + route + "teams: [{name: t, areas: [{hosts: b.test}], uses: [limit/api]}]":  false,
		limit + route + "teams: [{name: t, areas: [{hosts: b.test, limits: api}]}]":        false,
		route + "limits: [{name: api, rate: 10/s, ignore_warnings: [unused-limit]}]":       false,
		route + "limits: [{name: api, rate: 10/s, descriptor: {domain: d, entries: [k]}}]": false,
	} {
		warnings := decode(text).Validate()
		if warnings.Err() != nil || strings.Contains(warnings.Error(), "unused-limit") != warns {
			t.Errorf("%s: got %v", text, warnings)
		}
	}

	const other = "{name: b, hosts: b.test, limits: api, respond: {status: 200}}, "
	table, problems := routetable.Compile(decode(limit + strings.Replace(route, "[", "["+other, 1)).Spec)
	if err := problems.Err(); err != nil {
		t.Fatal(err)
	}
	if warnings := table.Unused(decode(limit + route).Spec); len(warnings) > 0 {
		t.Errorf("a route of another file uses the limit, but got %v", warnings)
	}
}
