package formats_test

import (
	"os"
	"testing"

	"github.com/meshgw/meshgw/internal/state/crdt"
	"github.com/meshgw/meshgw/test/repo"
)

// storedTenants decodes the samples of package tenants, whose own tests check that its codec reads them.
func (s *schema) storedTenants(t *testing.T) {
	for _, path := range repo.Glob(t, "node/tenants/testdata/*/*.snapshot") {
		data, err := os.ReadFile(path)
		must(t, err)
		s.decode(t, "Map", data)
		for entry, err := range crdt.Entries(data) {
			must(t, err)
			s.decode(t, "TenantEntry", at(s.decode(t, "Owned", entry.Value), "content").Bytes())
		}
	}
}
