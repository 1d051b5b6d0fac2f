package setup

import (
	"os"
	"path/filepath"
	"testing"
	"testing/fstest"
)

func TestAMovedNodeLeavesItsTenantsCertificatesAndMeshIDBehind(t *testing.T) {
	m := &machine{dataDir: t.TempDir()}
	old := fstest.MapFS{"mesh.snapshot": {}, "tenants/0.snapshot": {}, "certificates/0.snapshot": {}}
	if err := os.CopyFS(m.dataDir, old); err != nil {
		t.Fatal(err)
	}
	if err := m.setDataAside(); err != nil {
		t.Fatal(err)
	}
	for name := range old {
		moved, _ := filepath.Glob(filepath.Join(m.dataDir, "before-join-*", name))
		if len(moved) != 1 || exists(m.inDataDir(name)) {
			t.Errorf("%s was not moved aside", name)
		}
	}
}
