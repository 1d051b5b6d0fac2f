package envoy_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/routefile"

	"github.com/meshgw/meshgw/cmd/meshgw-xds/internal/envoy"
)

func TestNoRouteIsDirectInTheAreaOfATeam(t *testing.T) {
	t.Parallel()
	const inArea = "match: it lies in an area of the team a"
	many := make([]string, 1000)
	for i := range many {
		many[i] = fmt.Sprint("/p", i)
	}
	for _, test := range []struct{ route, area, want string }{
		{"name: r, match: {path_prefix: /ab}", "path_prefixes: /a", ""},
		{"name: r, hosts: b.test", "hosts: a.test", ""},
		{"name: a.r, team: a", "", "team"},
		{"name: r, match: {path: /A/b}, precedence: 1", "path_prefixes: /a/", inArea},
		{"name: r, hosts: b.a.test", `hosts: "*.test"`, inArea},
		{"name: r, hosts: [b.test, c.test]", "path_prefixes: [" + strings.Join(many, ",") + "]", "hosts: too many areas of teams apply"},
	} {
		text := fmt.Sprintf(`{routes: [{upstream: u, %s}], upstreams: [{name: u, endpoints: ["http://10.0.0.1"]}],
teams: [{name: a, uses: [upstream/u], areas: [{%s}]}]}`, test.route, test.area)
		file, err := routefile.Decode(nil, routefile.Source{Data: []byte(text)})
		if err != nil {
			t.Fatal(err)
		}
		table, problems := routetable.Compile(file.Spec)
		if why := envoy.WhyNoDirectRoutes(file.Spec, table); why != "" || problems.Err() != nil {
			t.Fatal(why, problems)
		}
		got := envoy.Verdicts(table)[table.CompiledRoutes()[0]]
		if got.Obstacle != test.want || got.IsDirect != (test.want == "") {
			t.Errorf("%s: got %+v, want %q", test.route, got, test.want)
		}
	}
}
