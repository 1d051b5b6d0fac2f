package main

import (
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/meshgw/meshgw/api"
)

func TestTenantShowListsRevokedKeys(t *testing.T) {
	revoked := []api.RevokedTenantKey{{Name: "ci", Revoked: time.Date(2027, 1, 2, 3, 4, 5, 0, time.UTC)}}
	want := regexp.MustCompile(`REVOKED KEY +REVOKED\nci +2027-01-02T03:04:05Z\n$`)
	for _, keys := range [][]api.TenantKey{nil, {{Name: "web"}}} {
		var out strings.Builder
		err := printTenant(&out, api.Tenant{Name: "acme", Keys: keys, RevokedKeys: revoked})
		if err != nil || !want.MatchString(out.String()) {
			t.Errorf("with %d valid keys: got %q, %v", len(keys), out.String(), err)
		}
	}
}
