package routetable_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/routetable/routefile"
	"github.com/meshgw/meshgw/test/tabletest"
)

func TestUpstreamsThatOverwriteEachOthersCookieGetAWarning(t *testing.T) {
	const text = `upstreams:
- {name: a, endpoints: ["http://127.0.0.1:1"], balance: {sticky: {cookie: a}}}
- {name: b, endpoints: ["http://127.0.0.1:2"], balance: {sticky: {%s}}}
routes:
- {name: x, match: [{path_prefix: /x}], %s}
- {name: z, match: [{path_prefix: /z}], %s}
`
	const split = "split: [{upstream: a, weight: 1}, {upstream: b, weight: 1}]"
	for _, tt := range []struct{ name, sticky, first, second, want string }{
		{"the default cookie", "", "upstream: a", "upstream: b", ""},
		{"the same cookie", "cookie: a", "upstream: a", "upstream: b", "upstream/a upstream/b"},
		{"different paths", "cookie: a, path: /z", "upstream: a", "upstream: b", ""},
		{"one common host", "cookie: a", "upstream: a, hosts: [a.io, b.io]", "upstream: b, hosts: [b.io]", "upstream/a upstream/b"},
		{"a split and one of its upstreams", "cookie: a", split, "upstream: a", "upstream/a upstream/b"},
		{"different cookies", "cookie: b", "upstream: a", "upstream: b", ""},
		{"a session header", "header: session", "upstream: a", "upstream: b", ""},
		{"different hosts", "cookie: a", "upstream: a, hosts: [a.io]", "upstream: b, hosts: [b.io]", ""},
		{"one upstream", "", "upstream: a", "upstream: a", ""},
		{"the same split", "cookie: a", split, "split: [{upstream: b, weight: 9}, {upstream: a, weight: 1}]", ""},
	} {
		file, err := routefile.Decode(nil, tabletest.File(fmt.Sprintf(text, tt.sticky, tt.first, tt.second)))
		if err != nil {
			t.Fatal(err)
		}
		problems := file.Validate()
		if err := problems.Err(); err != nil {
			t.Fatal(err)
		}
		var warned []string
		for _, p := range problems {
			if strings.Contains(p.Message, "sets the same cookie") {
				warned = append(warned, p.Object)
			}
		}
		if got := strings.Join(warned, " "); got != tt.want {
			t.Errorf("%s: got warnings for %q, want %q", tt.name, got, tt.want)
		}
	}
}
