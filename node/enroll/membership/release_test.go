package membership_test

import (
	"maps"
	"os"
	"path/filepath"
	"testing"

	"github.com/meshgw/meshgw/node/enroll/membership"
)

func TestAReleasedRecordIsRead(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	if err := os.CopyFS(dir, os.DirFS("testdata/0.5.0")); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"mesh-cert.pem", "mesh-hpke-key.pem"} { // they mark a member, and Read does not open them
		if err := os.WriteFile(filepath.Join(dir, name), nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	record, err := membership.Read(dir)
	if err != nil {
		t.Fatal(err)
	}
	want := map[string]string{
		"advertise": "127.0.0.1", "bind": "127.0.0.1:17946", "mesh": "127.0.0.1:17443",
		"node": "eu-1", "profile": "wan", "region": "eu", "zone": "eu-a",
	}
	if !maps.Equal(record.Settings, want) {
		t.Errorf("got the settings %v, want %v", record.Settings, want)
	}
}
