package migrate_test

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/internal/state/datadir"
	"github.com/meshgw/meshgw/node/doctor"
	"github.com/meshgw/meshgw/node/enroll/membership"
	"github.com/meshgw/meshgw/node/migrate"
	"github.com/meshgw/meshgw/node/settings"
)

const (
	outage      = "90 requests failed with 500 on route shop, upstream shop"
	oldFindings = `[{"check":"errors","what":"` + outage + `: 100 % of the requests","times":2},` +
		`{"check":"routes","what":"routes.yaml:3:1: bad value\n  3 | password: s3cret"}]`
)

// directoryWith returns a data directory with files, which alternate between name and content.
func directoryWith(t *testing.T, files ...string) (path string, dir *datadir.Dir) {
	t.Helper()
	path = t.TempDir()
	dir, err := datadir.Open(path, zerolog.Nop())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(dir.Close)
	for file := range slices.Chunk(files, 2) {
		if err := dir.Write(file[0], []byte(file[1])); err != nil {
			t.Fatal(err)
		}
	}
	return path, dir
}

func runSteps(t *testing.T, dir *datadir.Dir, cfg *settings.Config) {
	t.Helper()
	env := migrate.Env{Dir: datadir.Deferring{Dir: dir}, Settings: cfg, Now: time.Now, Log: zerolog.Nop()}
	if err := migrate.Run(env); err != nil {
		t.Fatal(err)
	}
}

func checkManifest(t *testing.T, path string) {
	t.Helper()
	if m, err := datadir.PeekManifest(path); err != nil || m.Migration != migrate.Latest() {
		t.Errorf("got the manifest %+v and the error %v", m, err)
	}
}

func checkFindings(t *testing.T, dir *datadir.Dir) {
	t.Helper()
	past, err := datadir.ReadJSON[[]doctor.Past](dir, "findings.json")
	if err != nil || len(past) != 2 {
		t.Fatalf("got %+v and the error %v", past, err)
	}
	if p := past[0]; p.Subject != outage || p.Upstream != "shop" || p.Amount != 90 || p.Times != 2 {
		t.Errorf("got %+v", p)
	}
	if what := past[1].What; strings.Contains(what, "s3cret") || !strings.Contains(what, "bad value") {
		t.Errorf("got %q", what)
	}
}

func TestAnEmptyDirectoryGetsOnlyAManifest(t *testing.T) {
	path, dir := directoryWith(t)
	runSteps(t, dir, &settings.Config{})
	checkManifest(t, path)
	if names, _ := dir.List("."); !slices.Equal(names, []string{"lock", datadir.ManifestFile}) {
		t.Errorf("got the files %q", names)
	}
}

// That is the state after a crash between two steps, and after an earlier release has used the directory again.
func TestOldFilesAreMigratedAlthoughTheManifestIsUpToDate(t *testing.T) {
	_, dir := directoryWith(t)
	runSteps(t, dir, nil)
	if err := dir.Write("findings.json", []byte(oldFindings)); err != nil {
		t.Fatal(err)
	}
	for range 2 {
		runSteps(t, dir, nil)
		checkFindings(t, dir)
	}
}

func TestADamagedManifestIsReplacedAndOtherDamageIsLeftToItsReader(t *testing.T) {
	path, dir := directoryWith(t, datadir.ManifestFile, `{"migra`, "findings.json", "[{")
	if err := migrate.Check(path); err != nil {
		t.Fatal(err)
	}
	runSteps(t, dir, nil)
	checkManifest(t, path)
	findings, _ := dir.Read("findings.json")
	if got := dir.Damaged(); !slices.Equal(got, []string{"manifest.json.damaged"}) || string(findings) != "[{" {
		t.Errorf("got the damaged files %q and the findings %s", got, findings)
	}
}

func TestResultsThatCannotBeWrittenAreReadAndPrecedeLaterWrites(t *testing.T) {
	path, dir := directoryWith(t, "findings.json", oldFindings)
	obstacle := filepath.Join(path, datadir.ManifestFile) // no file can replace a folder
	env := migrate.Env{Dir: obstructed{datadir.Deferring{Dir: dir}, obstacle}, Now: time.Now, Log: zerolog.Nop()}
	if err := migrate.Run(env); err != nil {
		t.Fatal(err)
	}
	checkFindings(t, dir)
	onDisk := func() string {
		data, _ := os.ReadFile(filepath.Join(path, "findings.json"))
		return string(data)
	}
	if dir.Write("later", nil) == nil || dir.Exists("later") || dir.Unsaved() == "" || onDisk() != oldFindings {
		t.Error("a file was written before the results of earlier steps")
	}

	if err := os.RemoveAll(obstacle); err != nil {
		t.Fatal(err)
	}
	if err := dir.Write("later", nil); err != nil || onDisk() == oldFindings {
		t.Errorf("got the error %v and the findings %s", err, onDisk())
	}
	checkManifest(t, path)
	checkFindings(t, dir)
}

// obstructed creates a folder before each write.
type obstructed struct {
	datadir.Deferring
	folder string
}

func (o obstructed) Write(name string, data []byte) error {
	if err := os.MkdirAll(filepath.Join(o.folder, "inner"), 0o700); err != nil {
		return err
	}
	return o.Deferring.Write(name, data)
}

func TestAnEnrolledNodeWithoutARecordGetsOneFromItsSettings(t *testing.T) {
	path, dir := directoryWith(t, "mesh-cert.pem", "", "mesh-hpke-key.pem", "")
	cfg := &settings.Config{Node: settings.Identity{Name: "a", Region: "eu"}}
	cfg.MeshTLS.Auto = true
	cfg.Gossip.Join = []string{"seed.example"}
	runSteps(t, dir, cfg)
	cfg.Node.Region = "us" // an existing record stays
	runSteps(t, dir, cfg)
	r, err := membership.Read(path)
	if err != nil || r.Settings["node"] != "a" || r.Settings["region"] != "eu" || !slices.Equal(r.Seeds, cfg.Gossip.Join) {
		t.Errorf("got %+v and the error %v", r, err)
	}
}
