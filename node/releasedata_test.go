package node

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/state/datadir"
	"github.com/meshgw/meshgw/internal/state/protofields"
	"github.com/meshgw/meshgw/node/backup"
	"github.com/meshgw/meshgw/node/bans"
	"github.com/meshgw/meshgw/node/certificates"
	"github.com/meshgw/meshgw/node/endpointsets"
	"github.com/meshgw/meshgw/node/limits"
	"github.com/meshgw/meshgw/node/limits/books"
	"github.com/meshgw/meshgw/node/migrate"
	"github.com/meshgw/meshgw/node/routes/meshroutes"
	"github.com/meshgw/meshgw/node/secrets"
	"github.com/meshgw/meshgw/node/settings"
	"github.com/meshgw/meshgw/quota"
	"github.com/meshgw/meshgw/test/poll"
	"github.com/meshgw/meshgw/test/repo"
)

const (
	sampleDirectories = "test/e2e/testdata/releases"
	sampleBackups     = "node/testdata/backups"
)

// sampleTimes has a time soon after each sample was written, because counts and bans end by the clock.
var sampleTimes = map[string]string{
	"three-nodes":  "2026-12-23T14:35:00Z",
	"0.1.0":        "2026-12-26T18:46:00Z",
	"0.2.0":        "2026-12-26T18:46:00Z",
	"0.3.0":        "2026-12-26T18:46:00Z",
	"0.4.0":        "2026-12-26T19:30:00Z",
	"0.5.0":        "2026-12-31T16:45:00Z",
	"0.6.0":        "2027-01-02T05:33:00Z",
	"0.7.0":        "2027-01-02T21:29:00Z",
	"0.8.0":        "2027-01-04T10:53:00Z",
	"0.8.0.backup": "2027-01-03T02:21:00Z",
	"0.9.0":        "2027-01-05T15:00:00Z",
	"0.9.0.backup": "2027-01-05T15:00:00Z",

	"0.10.0":        "2027-01-09T23:00:00Z",
	"0.10.0.backup": "2027-01-09T23:00:00Z",
}

// The dumps in testdata/dumps show what release 0.9.0 reads from the samples up to its own, and what each later release
// reads from its own samples. The flag -update records the dump of a new sample, and never changes a dump.
func TestTheDataOfEveryReleaseOpensCompletely(t *testing.T) {
	t.Parallel()
	directories, _ := filepath.Glob(filepath.Join(repo.Path(t, sampleDirectories), "*"))
	backups, _ := filepath.Glob(filepath.Join(repo.Path(t, sampleBackups), "*.backup"))
	samples := map[string]string{"three-nodes": "testdata/release/data"}
	for _, path := range slices.Concat(directories, backups) {
		samples[filepath.Base(path)] = path
	}
	if got, want := slices.Sorted(maps.Keys(samples)), slices.Sorted(maps.Keys(sampleTimes)); !slices.Equal(got, want) {
		t.Fatalf("the samples are %q, but sampleTimes has %q", got, want)
	}
	for name, path := range samples {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newSample(t, name, path)
			s.check(t, "the first start")
			s.check(t, "the second start")

			s = newSample(t, name, path)
			once := s.migrate(t)
			if twice := s.migrate(t); !maps.Equal(twice, once) {
				t.Errorf("repeating the steps has changed the files from %v to %v", once, twice)
			}
			s.check(t, "a start after repeated steps")
		})
	}
}

func TestANodeRefusesADirectoryThatALaterReleaseHasMigratedAndChangesNothing(t *testing.T) {
	t.Parallel()
	cfg := installSample(t, filepath.Join(repo.Path(t, sampleDirectories), "0.9.0"))
	manifest := fmt.Appendf(nil, `{"migration": %d, "unknown": [1]}`, migrate.Latest()+1)
	err := errors.Join(
		os.WriteFile(filepath.Join(cfg.DataDir, datadir.ManifestFile), manifest, 0o600),
		os.WriteFile(filepath.Join(cfg.DataDir, localTokenFile), []byte("left by a crash"), 0o600))
	if err != nil {
		t.Fatal(err)
	}
	before := hashFiles(t, cfg.DataDir)
	for range 2 { // the first attempt must release the lock
		err := New(cfg, "test", noLog()).Run(t.Context())
		if err == nil || !strings.Contains(err.Error(), "a later release of meshgw has migrated") {
			t.Fatalf("got %v", err)
		}
	}
	if after := hashFiles(t, cfg.DataDir); !maps.Equal(after, before) {
		t.Errorf("the files have changed from %v to %v", before, after)
	}
}

func TestABackupThatALaterReleaseHasMigratedIsNotRestored(t *testing.T) {
	t.Parallel()
	var b *backup.Backup
	whileRunning(t, testNodeConfig(t, "127.0.0.1"), func(n *Node) {
		file, err := downloadBackup(t, n)
		b = parseBackup(t, file, err)
	})
	restored := restoredConfig(t, testNodeConfig(t, "127.0.0.1"), b, "")
	if m, err := datadir.PeekManifest(restored.DataDir); err != nil || m.Migration != migrate.Latest() {
		t.Errorf("the restored directory has the manifest %+v: %v", m, err)
	}

	b.Migration++
	dir := filepath.Join(t.TempDir(), "data")
	_, err := b.Restore(backup.Target{Dir: dir, Load: LoadSnapshot})
	if err == nil || !strings.Contains(err.Error(), "restore it with that release") {
		t.Errorf("got %v", err)
	}
	if _, err := os.Stat(dir); err == nil {
		t.Error("the restore has created the directory")
	}
}

// environmentOfSample returns an environment whose clock stands still, and which connects to no endpoint.
func environmentOfSample(t *testing.T, name string) Environment {
	t.Helper()
	written, err := time.Parse(time.RFC3339, sampleTimes[name])
	if err != nil {
		t.Fatal(err)
	}
	return Environment{
		Now:  func() time.Time { return written },
		Dial: func(context.Context, string, string) (net.Conn, error) { return nil, errors.ErrUnsupported },
	}
}

// installSample copies a data directory or restores a backup, and returns the settings of a node that starts with it.
func installSample(t *testing.T, path string) settings.Config {
	t.Helper()
	cfg := configWithACME(t)
	if filepath.Ext(path) == ".backup" {
		file, err := os.ReadFile(path)
		return restoredConfig(t, cfg, parseBackup(t, file, err), "testdata/backups/keyring.json")
	}
	cfg.Gossip.KeyringFile = filepath.Join(t.TempDir(), "keyring.json")
	err := errors.Join(
		os.CopyFS(cfg.DataDir, os.DirFS(path)),
		os.RemoveAll(filepath.Join(cfg.DataDir, "peers.json")), // the node would connect to them
		os.WriteFile(cfg.Gossip.KeyringFile, []byte(`["MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY="]`), 0o600))
	if err != nil {
		t.Fatal(err)
	}
	return cfg
}

// sample is an installed sample.
type sample struct {
	name     string
	cfg      settings.Config
	env      Environment
	bansFile []byte // as it was before the first start
}

func newSample(t *testing.T, name, path string) sample {
	t.Helper()
	cfg := installSample(t, path)
	bansFile, _ := os.ReadFile(filepath.Join(cfg.DataDir, "bans.snapshot")) // not every sample has bans
	return sample{name: name, cfg: cfg, env: environmentOfSample(t, name), bansFile: bansFile}
}

// migrate runs all steps without a node, and returns the hashes of the resulting files.
func (s sample) migrate(t *testing.T) map[string]string {
	t.Helper()
	dir, err := datadir.Open(s.cfg.DataDir, zerolog.Nop())
	if err != nil {
		t.Fatal(err)
	}
	defer dir.Close()
	err = migrate.Run(migrate.Env{
		Dir:         dir,
		KeyringFile: s.cfg.Gossip.KeyringFile,
		Settings:    &s.cfg,
		Now:         s.env.Now,
		Log:         zerolog.Nop(),
	})
	if err != nil {
		t.Fatal(err)
	}
	return hashFiles(t, s.cfg.DataDir)
}

// hashFiles returns a hash of each file in a data directory, except the lock.
func hashFiles(t *testing.T, dir string) map[string]string {
	t.Helper()
	hashes := map[string]string{}
	err := fs.WalkDir(os.DirFS(dir), ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() || name == "lock" {
			return err
		}
		data, err := os.ReadFile(filepath.Join(dir, name))
		hashes[name] = shortHash(data)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return hashes
}

// check starts a node, and compares what it has read with the recorded dump.
func (s sample) check(t *testing.T, when string) {
	t.Helper()
	n := New(s.cfg, "test", noLog()).WithEnvironment(s.env)
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- n.Run(ctx) }()
	defer func() {
		cancel()
		if err := <-ended; err != nil {
			t.Errorf("%s: %v", when, err)
		}
	}()
	<-n.opened
	if n.plane == nil {
		t.FailNow()
	}
	poll.Within(t, time.Minute, "the node has started", func() error {
		if !n.startup.IsDone() { // a drained node does not become ready
			return errors.New("it is starting")
		}
		return nil
	})
	path := filepath.Join("testdata/dumps", s.name+".json")
	if _, err := os.Stat(path); err != nil && *update {
		time.Sleep(5 * time.Second) // the limiter takes over the saved counts in the background
		if err := os.WriteFile(path, []byte(s.dump(t, n)), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	poll.Within(t, time.Minute, "the node has the content of "+path+" at "+when, func() error {
		return firstDifference(s.dump(t, n), string(want))
	})
}

func firstDifference(got, want string) error {
	if got == want {
		return nil
	}
	gotLines := strings.Split(got, "\n")
	wantLines := strings.Split(want, "\n")
	i := 0
	for i < min(len(gotLines), len(wantLines)) && gotLines[i] == wantLines[i] {
		i++
	}
	around := func(lines []string) string { return strings.Join(lines[max(0, i-4):min(len(lines), i+4)], "\n") }
	return fmt.Errorf("line %d differs: got\n%s\nwant\n%s", i+1, around(gotLines), around(wantLines))
}

// unreleasedStates are the saved states that no sample has yet. Their packages have samples of their own.
var unreleasedStates = []string{"admin-tokens", "endpoint-drains"}

// dump returns all that a node has read from its data directory, as JSON.
func (s sample) dump(t *testing.T, n *Node) string {
	t.Helper()
	dump := map[string]any{
		"complete":      !n.record.IsIncomplete(),
		"damaged files": n.self.Dir.Damaged(),
		"locked files":  n.states.Locked(),
		"limit secret":  hex.EncodeToString(n.limitState.MeshSecret()),
		"bans":          s.dumpBans(t, n),
		"rate limits":   dumpRateLimits(n),
		"certificates":  dumpCertificates(t, n),
		"drained":       strings.Contains(askNode(t, n.addresses.All().Admin+"/readyz", ""), "drain"),
	}
	if filepath.Ext(s.name) != ".backup" { // a restored node is new, and so is its mesh
		dump["node"] = n.self.Identity.ID
		dump["mesh"] = n.record.ID().String()
	}
	get := func(path string) (body []byte) {
		body = []byte(askNode(t, n.addresses.All().Admin+path, ""))
		var value any
		if err := json.Unmarshal(body, &value); err != nil {
			t.Fatalf("%s: %v: %s", path, err, body)
		}
		dump[path] = value
		return body
	}
	for _, path := range []string{
		"/v1/routes", "/v1/routes/history", "/v1/secrets", "/v1/endpoint-sets", "/v1/limits",
		"/v1/features/maintenance", "/v1/features/region-drains", "/v1/tenant-export", "/v1/tenant-usage",
	} {
		get(path)
	}
	if sampleTimes[s.name] <= sampleTimes["0.9.0"] {
		dropExportFields(dump["/v1/tenant-export"], "cell_changed", "regions_changed")
	}
	if sampleTimes[s.name] <= sampleTimes["0.10.0"] {
		dropExportFields(dump["/v1/tenant-export"], "plan_changed", "quotas_changed")
		rows, _ := dump["/v1/tenant-usage"].(map[string]any)["rows"].([]any)
		for _, row := range rows {
			delete(row.(map[string]any), "spans")
		}
	}
	var list struct{ Tenants []struct{ Name string } }
	if err := json.Unmarshal(get("/v1/tenants"), &list); err != nil {
		t.Fatal(err)
	}
	for _, tenant := range list.Tenants {
		get("/v1/tenants/" + tenant.Name + "/usage")
	}

	// A digest covers every entry of a state, also those that no call shows, such as removals and private keys.
	dumpedAbove := []string{limits.StateName, books.LedgerState, books.HeadingsState, bans.StateName, certificates.StateName}
	if s.name == "0.3.0" { // a node gives random IDs to the entries of that release
		dumpedAbove = append(dumpedAbove, endpointsets.StateName, secrets.StateName)
	}
	dumpedAbove = append(dumpedAbove, unreleasedStates...)
	dumpedAbove = append(dumpedAbove, "audit") // no sample has that state, and the calls above add records to it
	digests := map[string]string{}
	for _, row := range n.States().Replicated() {
		if (row.File != nil || row.Name == meshroutes.StateName) && !slices.Contains(dumpedAbove, row.Name) {
			digests[row.Name] = shortHash(row.State.Digest())
		}
	}
	dump["digests"] = digests
	text, err := json.MarshalIndent(dump, "", " ")
	if err != nil {
		t.Fatal(err)
	}
	return string(text) + "\n"
}

// dropExportFields removes fields of tenants that the dumps of earlier releases do not have.
func dropExportFields(export any, fields ...string) {
	tenants, _ := export.(map[string]any)["tenants"].([]any)
	for _, tenant := range tenants {
		for _, field := range fields {
			delete(tenant.(map[string]any), field)
		}
	}
}

func shortHash(data []byte) string {
	sum := sha256.Sum256(data)
	return hex.EncodeToString(sum[:8])
}

// dumpBans returns the bans at the time of the sample. A node ends bans by the machine's clock, so it has to have only
// the bans that have not ended by now.
func (s sample) dumpBans(t *testing.T, n *Node) []bans.Ban {
	t.Helper()
	bansAt := func(now time.Time) []bans.Ban {
		list := bans.NewList()
		if err := list.Restore(now, s.bansFile); err != nil {
			t.Fatal(err)
		}
		return list.All(now)
	}
	isSame := func(got api.Ban, want bans.Ban) bool {
		return got.CIDR == want.Prefix.String() && got.Reason == want.Reason && got.By == want.By && got.At.Equal(want.At)
	}
	if got, want := n.bans.Bans(), bansAt(time.Now()); !slices.EqualFunc(got, want, isSame) {
		t.Fatalf("the node has the bans %+v, want %+v", got, want)
	}
	all := bansAt(s.env.Now())
	for i := range all {
		all[i].At = all[i].At.UTC()
	}
	return all
}

// dumpRateLimits returns the saved usage of hourly and daily limits. Monthly quotas are dumped as bills, because a
// migration moves their records.
func dumpRateLimits(n *Node) map[string]string {
	records := map[string]string{}
	for key, value := range n.limitState.All() {
		var r quota.Record
		if strings.HasPrefix(key, "charged/") && r.UnmarshalBinary(value) == nil && !r.Monthly {
			records[key] = fmt.Sprintf("%d charged, %d taken at %s", r.Charged, r.Taken, r.At.UTC())
		}
	}
	return records
}

// dumpCertificates returns a hash of each ACME record, except the records that the node writes for the test's own CA.
func dumpCertificates(t *testing.T, n *Node) map[string]string {
	t.Helper()
	ownPrefix := shortHash([]byte(n.self.Config.ACME.Directory))
	records := map[string]string{}
	for entry, err := range protofields.All(n.automatic.Automatic.Store().Snapshot()) {
		if err != nil {
			t.Fatal(err)
		}
		for f := range protofields.All(entry.Bytes) {
			if key := string(f.Bytes); f.Num == 1 && !strings.HasPrefix(key, ownPrefix) {
				records[key] = shortHash(entry.Bytes)
			}
		}
	}
	return records
}
