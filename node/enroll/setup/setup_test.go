package setup_test

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/meshgw/meshgw/node/enroll/setup"
	"github.com/meshgw/meshgw/node/settings"
)

// withSettings returns options for a settings file with this content, on a machine without systemd.
func withSettings(t *testing.T, content string) setup.Options {
	t.Helper()
	t.Setenv("PATH", t.TempDir())
	path := filepath.Join(t.TempDir(), "meshgw.yaml")
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	return setup.Options{Config: path, Flags: map[string][]string{"node": {"007"}, "join": {"[::1]:1,b"}}}
}

func TestInitKeepsTheOtherSettingsHoweverTheFileWasSaved(t *testing.T) {
	for content, kept := range map[string]string{
		"":                         "data_dir",
		"# only\r\n# comments\r\n": "# only\n# comments\n",
		"# about the file\nroutes_file: r.yaml\n":              "# about the file",
		"# ours\nlisten:\n  http: \":81\" # public\nnode:\n":   "# public",
		"\ufeffnode: {zone: z1}\r\nroutes_file: r.yaml\r\n":    "z1",
		"{\n\t\"node\": {\"zone\": \"z1\"}, \"gossip\": null}": "z1",
	} {
		o := withSettings(t, content)
		if _, err := setup.Init(t.Context(), o); err != nil {
			t.Fatalf("%q: %v", content, err)
		}
		written, _ := os.ReadFile(o.Config)
		cfg, err := settings.Load(nil, nil, o.Config)
		if err != nil || cfg.Node.Name != "007" || !cfg.MeshTLS.Auto || cfg.RoutesFile != "" || len(cfg.Gossip.Join) != 2 || !strings.Contains(string(written), kept) {
			t.Errorf("%q became\n%s\nwith the error %v", content, written, err)
		}
	}
}

func TestInitChangesNothingIfItIsRefused(t *testing.T) {
	for content, want := range map[string]string{
		"nod: {}\n":                            "meshgw.yaml:1:1",
		"mesh_tls: {ca: a, cert: b, key: c}\n": "from another CA",
		"listen: {admin: \"192.0.2.1:1\"}\n":   "--admin-tokens",
	} {
		o := withSettings(t, content)
		_, err := setup.Init(t.Context(), o)
		files, _ := os.ReadDir(filepath.Dir(o.Config))
		if written, _ := os.ReadFile(o.Config); err == nil || !strings.Contains(err.Error(), want) || string(written) != content || len(files) != 1 {
			t.Errorf("%q: got the error %v and %d files, want an error with %q", content, err, len(files), want)
		}
	}
}

func mustInit(t *testing.T, o setup.Options) string {
	t.Helper()
	r, err := setup.Init(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}
	return strings.Join(r.Notes, " ")
}

func dataFile(o setup.Options, name string) string {
	return filepath.Join(filepath.Dir(o.Config), "meshgw-data", name)
}

func write(t *testing.T, path, content string) {
	t.Helper()
	if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(content), 0o600)); err != nil {
		t.Fatal(err)
	}
}

func TestARepeatedInitAppliesChangedFlagsOrFails(t *testing.T) {
	o := withSettings(t, "")
	mustInit(t, o)
	key, _ := os.ReadFile(dataFile(o, "keyring.json"))
	if notes := mustInit(t, o); !strings.Contains(notes, "nothing was changed") {
		t.Errorf("the second init says %q", notes)
	}
	o.Flags["region"] = []string{"us"}
	notes := mustInit(t, o)
	if cfg, err := settings.Load(nil, nil, o.Config); err != nil || cfg.Node.Region != "us" || strings.Contains(notes, "nothing") {
		t.Errorf("got the region %q, the notes %q and the error %v", cfg.Node.Region, notes, err)
	}
	for flag, want := range map[string]string{"node": "join again", "data-dir": "already a node"} {
		o.Flags = map[string][]string{flag: {filepath.Base(t.TempDir())}}
		if _, err := setup.Init(t.Context(), o); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("another --%s: got the error %v, want %q", flag, err, want)
		}
	}
	if now, _ := os.ReadFile(dataFile(o, "keyring.json")); string(now) != string(key) {
		t.Error("the gossip key was replaced")
	}
}

func TestARepeatedInitAsksForTheRestartThatIsStillPending(t *testing.T) {
	o := withSettings(t, "")
	mustInit(t, o)
	lock, err := os.Create(dataFile(o, "lock"))
	if err != nil {
		t.Fatal(err)
	}
	defer lock.Close()
	if err := syscall.Flock(int(lock.Fd()), syscall.LOCK_EX); err != nil { // as a running node does
		t.Fatal(err)
	}
	o.Flags["region"] = []string{"us"}
	for range 2 {
		if notes := mustInit(t, o); !strings.Contains(notes, "Restart the node") || strings.Contains(notes, "nothing") {
			t.Errorf("init says %q", notes)
		}
	}
}

func TestAMemberSurvivesTheLossOfItsSettings(t *testing.T) {
	o := withSettings(t, "")
	o.Flags["region"] = []string{"eu"}
	mustInit(t, o)
	write(t, o.Config, "")
	check := func(region string) {
		t.Helper()
		cfg, err := settings.Load(nil, nil, o.Config)
		if err != nil || cfg.Node.Name != "007" || cfg.Node.Region != region || !cfg.MeshTLS.Auto || cfg.Gossip.KeyringFile == "" {
			t.Errorf("got %+v, %+v and the error %v", cfg.Node, cfg.MeshTLS, err)
		}
	}
	check("eu")
	if err := os.Remove(dataFile(o, "membership.json")); err != nil { // as release 0.4.0 left the directory
		t.Fatal(err)
	}
	check("default")
}

func TestInitWorksWithoutATemporaryDirectoryAndItsSettingsNeedNoFlag(t *testing.T) {
	o := withSettings(t, "")
	dir := filepath.Dir(o.Config)
	t.Setenv("TMPDIR", filepath.Join(dir, "missing"))
	o.Flags = map[string][]string{"data-dir": {dir}, "http": {":81"}}
	mustInit(t, o)
	if cfg, err := settings.Load(nil, []string{"MESHGW_DATA_DIR=" + dir}, ""); err != nil || !cfg.MeshTLS.Auto || cfg.Listen.HTTP != ":81" {
		t.Errorf("got %+v, %+v and the error %v", cfg.Listen, cfg.MeshTLS, err)
	}
}

func TestInitDoesNotSplitAMeshThatHasOnlyAKeyring(t *testing.T) {
	o := withSettings(t, "")
	o.Flags = nil
	write(t, dataFile(o, "keyring.json"), `["AAAAAAAAAAAAAAAAAAAAAA=="]`)
	write(t, dataFile(o, "peers.json"), `[{"name": "another"}]`)
	if _, err := setup.Init(t.Context(), o); err == nil || !strings.Contains(err.Error(), "cut it off") {
		t.Errorf("init returned %v", err)
	}
	write(t, o.Config, "mesh_tls: {streams: prefer}\n")
	mustInit(t, o)
}

func TestInitsThatRunAtTheSameTimeCreateOneMesh(t *testing.T) {
	o := withSettings(t, "")
	var all sync.WaitGroup
	var created atomic.Int32
	for range 4 {
		all.Go(func() {
			r, err := setup.Init(t.Context(), o)
			if err != nil {
				t.Error(err)
			} else if !strings.Contains(strings.Join(r.Notes, " "), "nothing was changed") {
				created.Add(1)
			}
		})
	}
	all.Wait()
	if created.Load() != 1 {
		t.Errorf("%d commands created a mesh", created.Load())
	}
}

// protect makes a directory read-only for the rest of the test. Root may write anywhere, so a test that runs as
// root gets another real user ID, which is the ID that access(2) checks.
func protect(t *testing.T, dir string) {
	t.Helper()
	if err := os.Chmod(dir, 0o555); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.Chmod(dir, 0o700) })
	if os.Getuid() != 0 {
		return
	}
	const nobody = 65534
	if err := errors.Join(os.Chmod(filepath.Dir(dir), 0o777), syscall.Setreuid(nobody, 0)); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = syscall.Setreuid(0, 0) })
}

func TestInitAcceptsAReadOnlySettingsFileThatNeedsNoChange(t *testing.T) {
	o := withSettings(t, "listen: {http: \":81\"}\n")
	data := t.TempDir()
	if err := os.Chmod(data, 0o777); err != nil {
		t.Fatal(err)
	}
	protect(t, filepath.Dir(o.Config))
	t.Setenv("MESHGW_DATA_DIR", data) // as in the container image
	o.Flags = map[string][]string{"data-dir": {data}, "node": {"gw1"}}
	mustInit(t, o)
	if cfg, err := settings.Load(nil, []string{"MESHGW_DATA_DIR=" + data}, o.Config); err != nil || cfg.Node.Name != "gw1" || !cfg.MeshTLS.Auto {
		t.Errorf("got %+v, %+v and the error %v", cfg.Node, cfg.MeshTLS, err)
	}
	if notes := mustInit(t, o); !strings.Contains(notes, "nothing was changed") {
		t.Errorf("the second init says %q", notes)
	}
	o.Flags["http"] = []string{":82"}
	if _, err := setup.Init(t.Context(), o); err == nil || !strings.Contains(err.Error(), "cannot change listen.http") {
		t.Errorf("a flag that contradicts the file: got the error %v", err)
	}
}

func TestInitRefusesADirectoryThatALaterReleaseHasMigrated(t *testing.T) {
	o := withSettings(t, "")
	o.Flags = nil
	write(t, dataFile(o, "manifest.json"), `{"migration": 1000000}`)
	if _, err := setup.Init(t.Context(), o); err == nil || !strings.Contains(err.Error(), "a later release") {
		t.Errorf("got %v", err)
	}
	if _, err := os.Stat(dataFile(o, "keyring.json")); err == nil {
		t.Error("init has written a keyring")
	}
}
