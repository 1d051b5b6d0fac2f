package formats_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/meshgw/meshgw/internal/state/crdt"
)

// storedTenants decodes the samples of package tenants, whose own tests check that its codec reads them.
func (s *schema) storedTenants(t *testing.T) {
	paths, err := filepath.Glob("../../../node/internal/tenants/testdata/*/*.snapshot")
	must(t, err)
	for _, path := range paths {
		data, err := os.ReadFile(path)
		must(t, err)
		s.decode(t, "Map", data)
		for entry, err := range crdt.Entries(data) {
			must(t, err)
			s.decode(t, "TenantEntry", at(s.decode(t, "Owned", entry.Value), "content").Bytes())
		}
	}
}
