package envoy_test

import (
	"strings"
	"testing"

	"github.com/meshgw/meshgw/cmd/meshgw-xds/internal/envoy"
)

func TestNoRouteIsDirectIfItsUpstreamTrustsAnIdentityHeader(t *testing.T) {
	t.Parallel()
	const sibling = `hosts: [open.test]}, {name: guarded, upstream: u, hosts: [app.test],
		auth: {forward: {url: "http://10.0.0.2", copy_headers: [remote-user]}}`
	table := compile(t, sibling, "")
	if v := envoy.Verdicts(table)[table.CompiledRoute("r")]; v.IsDirect || !strings.Contains(v.Obstacle, "remote-user") {
		t.Errorf("got %+v", v)
	}
}
