package e2e

import (
	"fmt"
	"testing"
)

func TestADrainedRegionStaysOutOfUseAfterADeployAndARestart(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	routes := w.save("routes.yaml", fmt.Appendf(nil, `
upstreams:
  - {name: shop, endpoints: [{url: %[1]q, region: eu}, {url: %[2]q, region: us}], failover: {via: direct}}
  - {name: blog, endpoints: [{url: %[1]q, region: eu}, {url: %[2]q, region: us}], failover: {via: direct}}
  - {name: ledger, endpoints: [{url: %[1]q, region: eu}]}
routes:
  - {name: shop, match: [{path: /shop}], upstream: shop}
  - {name: blog, match: [{path: /blog}], upstream: blog}
  - {name: ledger, match: [{path: /ledger}], upstream: ledger}`, upstream(t, "eu").URL, upstream(t, "us").URL))
	a := w.start("a", "--region", "eu", "--routes", routes)
	servedIn := func(region, path string) {
		t.Helper()
		eventually(t, path+" is served in "+region, func() error { return a.answers(path, region+" GET "+path+" ") })
	}

	w.says(a, 2, []string{"region", "drain", "ue"}, "expected one of eu, us")
	w.says(a, 2, []string{"region", "drain", "eu", "--upstream", "shpo"}, `no upstream "shpo"`)
	w.says(a, 2, []string{"region", "drain", "eu", "--upstream", ""}, "--upstream is empty")
	w.says(a, 0, []string{"region", "drain", "eu", "--upstream", "shop"}, "drained region eu for upstream shop on 1 node")
	servedIn("us", "/shop")
	servedIn("eu", "/blog")

	w.says(a, 0, []string{"region", "drain", "eu", "-m", "migration"}, "can take their requests: ledger\n")
	w.says(a, 0, []string{"routes", "apply", routes, "--prune"})
	a.kill()
	a = w.start("a", "--region", "eu")
	servedIn("us", "/blog")
	servedIn("eu", "/ledger")
	w.says(a, 0, []string{"region", "list"}, "migration")
	w.says(a, 0, []string{"status"}, "region eu for all upstreams")
	eventually(t, "the doctor notes the drain", func() error {
		d, err := a.Admin.Doctor(t.Context())
		if err == nil && (len(d.Checks[1].Notes) == 0 || d.Checks[1].Notes[0].Next != "meshgw region undrain eu") {
			return fmt.Errorf("got the notes %+v", d.Checks[1].Notes)
		}
		return err
	})

	w.says(a, 0, []string{"region", "undrain", "eu"}, "the drain of region eu for upstream shop still applies")
	w.says(a, 1, []string{"region", "undrain", "eu"}, "there is no drain of region eu for all upstreams")
}
