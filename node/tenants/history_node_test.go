package tenants_test

import (
	"encoding/csv"
	"strings"
	"testing"
	"time"

	"github.com/meshgw/meshgw/api"
)

func TestTheCommandsScheduleAChangeAndRestoreARemovedTenant(t *testing.T) {
	t.Parallel()
	p := startPlatform(t, 1)
	if _, err := p.nodes[0].Admin.ImportTenants(t.Context(), batchOf(0, 1000, 1), api.TenantOptions{}); err != nil {
		t.Fatal(err)
	}
	key := p.run("tenants", "tenant create 007 --plan pro")
	date := time.Now().UTC().Add(40 * day).Format(time.DateOnly)
	pending := "pending from " + date + "T00:00:00Z: plan free"
	p.run("tenants", "tenant put 007 --plan free --from "+date, "has the plan pro", pending)
	p.fail("tenants", "tenant put 007 --plan free --from=", "--from is empty")
	p.fail("tenants", "tenant history", "the name of a tenant or --all")

	rows, err := csv.NewReader(strings.NewReader(p.run("read", "tenant history --all --until 2999-01-01 --from 2020-01-01 -o csv"))).ReadAll()
	if err != nil || len(rows) != 1003 {
		t.Fatalf("got %d rows and the error %v, want a header and 1,002 spans from two pages", len(rows), err)
	}
	p.contains("the second span", strings.Join(rows[2], ","), "'007,", ",free,,"+date+"T00:00:00Z,2999-01-01T00:00:00Z,false,")

	p.save("export.json", p.run("tenants", "tenant export"))
	p.run("tenants", "tenant remove 007")
	p.run("tenants", "tenant import export.json", "skipped 1 removed tenant, because only --only NAME restores a tenant: 007")
	p.expect("/", key, "401 ")
	p.run("tenants", "tenant import export.json --only 007", "scheduled 1 change")
	p.expect("/", key, "200 ")
	p.run("read", "tenant show 007", pending)
}
