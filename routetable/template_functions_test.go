package routetable_test

import (
	"strings"
	"testing"

	"github.com/meshgw/meshgw/routetable/routefile"
)

func TestMistakesInFunctionsAreFound(t *testing.T) {
	t.Parallel()
	upstream := func(endpoint, demand string) string {
		return "upstreams: [{name: u, endpoints: [" + endpoint + "], on_demand: {" + demand + "}}]"
	}
	gather := func(s string) string { return "routes: [{name: r, " + s + "}]" }
	for _, c := range []struct{ file, want string }{
		{upstream("'http://a'", "start: 'http://s/up', stop: 'http://s/down', idle: 1s, wait: 0s"), ""},
		{upstream("'http://a'", "start: up"), "on_demand.start (upstream/u): expected a URL"},
		{upstream("'http://a'", "start: 'http://s/up', idle: 5m"), "add stop, or remove idle"},
		{upstream("'http://a'", "start: 'http://s/up', wait: 1h"), "on_demand.wait (upstream/u): expected at most 10m"},
		{upstream("{url: 'http://a', region: eu}", "start: 'http://s/up'"), "endpoints[0].region (upstream/u): an upstream with on_demand cannot be reached"},
		{gather("gather: [{name: a, path: /a}, {name: b, path: '/b?c=d', required: true}]"), ""},
		{gather("gather: []"), "expected 1 to 16 parts, got 0"},
		{gather("gather: [{name: a, path: /a}, {name: a, path: /b}]"), "gather[1].name (route/r): duplicate name a"},
		{gather("gather: [{name: a, path: a}]"), "gather[0].path (route/r): expected a path"},
		{gather("gather: [{name: a, path: '/a?b c'}]"), "gather[0].path (route/r): the query is malformed"},
		{gather("gather: [{name: a, path: /a}], timeouts: {request: 1s}"), "timeouts (route/r): cannot be combined with gather"},
		{gather("gather: [{name: a, path: /a}], respond: {status: 200}"), "got respond and gather"},
	} {
		file, err := routefile.Decode(nil, routefile.Source{Name: "f.yaml", Data: []byte(c.file)})
		if err != nil {
			t.Fatalf("%s: %v", c.file, err)
		}
		got := ""
		if problems := file.Validate().Errors(); len(problems) > 0 {
			got = problems.Error()
		}
		if (c.want == "" && got != "") || !strings.Contains(got, c.want) {
			t.Errorf("%s\ngot  %s\nwant %s", c.file, got, c.want)
		}
	}
}

func TestAGroupThatIsNotReplacedInAPartIsReported(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ match, path, want string }{
		{"{path_regex: '/u/(.+)'}", "/a/$1?b=$1", ""},
		{"{path_regex: '/u/(.+)'}", "/a?b=$2", "$2 refers to group 2 of path_regex, which has 1"},
		{"{path: /u}", "/a/$1", "$1 is not replaced"},
		{"{path_regex: '/u/(.+)'}, {path_regex: '/v/(.+)'}", "/a/$1", "the same path_regex in every match"},
	} {
		text := "routes: [{name: r, match: [" + c.match + "], gather: [{name: a, path: '" + c.path + "'}]}]"
		file, err := routefile.Decode(nil, routefile.Source{Name: "f.yaml", Data: []byte(text)})
		if err != nil {
			t.Fatal(err)
		}
		problems := file.Validate()
		if len(problems.Errors()) > 0 || (len(problems) == 0) != (c.want == "") || (c.want != "" && !strings.Contains(problems.Error(), c.want)) {
			t.Errorf("%s\ngot  %v\nwant %s", text, problems, c.want)
		}
	}
}
