// Package migrate converts the files that earlier releases have left in a data directory, so that the rest of the node
// reads only today's formats.
//
// A node calls Run after it has locked the directory and before it loads a state, and "meshgw backup restore" calls it
// too. Run calls every step each time, and a step recognizes old data by its content. A crash between two steps, a lost
// manifest, or an earlier release that has used the directory in between thus needs no special case.
//
// Values that are replicated or hashed cannot be migrated. If one node rewrote them, its digest would differ from that
// of its peers. Their readers stay, in a file oldformats.go of these packages:
//
//   - routetable: wrapped routes, and the welcome route of 0.4.0
//   - routetable/replica: entries without a time, and repeated entries
//   - internal/state/crdt, node/certificates/issuance: limit secrets and ACME accounts without a date
//   - internal/state/owned: values without a time
//   - node/enroll: the mesh CA of 0.4.0
//
// Two more packages have such a file, because their conversions need a loaded state:
//
//   - internal/state/saved: only a state's decoder can tell a file without a checksum from a damaged file
//   - routetable/filesync: a source.json without objects is completed from the route file and the table
//
// The files of that name in node/limits and node/limits/books have the step for monthly counts.
package migrate

import (
	"fmt"
	"time"

	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/internal/state/datadir"
	"github.com/meshgw/meshgw/internal/state/saved"
	"github.com/meshgw/meshgw/node/limits"
	"github.com/meshgw/meshgw/node/settings"
)

// A step converts one kind of old data. It must write nothing if it finds none, also in an empty directory and after a
// node has used its result. It leaves a damaged file to the file's reader. An error keeps the node from starting.
type step struct {
	number  int
	release string // the last release that writes the old data
	what    string
	run     func(Env) error
}

// steps is the list of migrations, in order. Numbers are saved in data directories and backups, so only append to it.
var steps = []step{
	{1, "0.3.0", "the source lines in findings.json", redactFindings},
	{2, "0.4.0", "the membership", recordMembership},
	{3, "0.8.0", "the failed requests in findings.json", addFactsToFindings},
	{4, "0.9.0", "the monthly counts", moveMonthlyCounts},
}

func moveMonthlyCounts(env Env) error {
	if env.Settings == nil {
		return limits.MigrateMonthlyCounts(env.Dir, "")
	}
	return limits.MigrateMonthlyCounts(env.Dir, env.Settings.Node.Name)
}

// Dir is the data directory as the steps see it. A node passes a datadir.Deferring, so that it starts on a full disk.
type Dir interface {
	saved.Dir
	List(folder string) ([]string, error)
}

// Env is what the steps work with.
type Env struct {
	Dir         Dir
	KeyringFile string           // the node's gossip keys, for encrypted files; empty if it has none
	Settings    *settings.Config // nil while a backup is restored
	Now         func() time.Time
	Log         zerolog.Logger
}

// Latest returns the number of this release's last step.
func Latest() int { return len(steps) }

// Check returns an error if a later release has migrated the data directory at path. It changes nothing.
func Check(path string) error {
	manifest, err := datadir.PeekManifest(path)
	if err != nil || manifest.Migration <= Latest() {
		return err
	}
	return fmt.Errorf(
		"a later release of meshgw has migrated the data directory %s (to step %d, and this release knows %d): "+
			"run that release, or use an empty data directory and join the mesh or restore a backup from before the upgrade",
		path, manifest.Migration, Latest(),
	)
}

// Run brings a locked data directory that has passed Check to today's formats.
func Run(env Env) error {
	// The number is saved first, so that an earlier release also refuses a directory that is half migrated.
	manifest, err := datadir.ReadManifest(env.Dir)
	if err != nil {
		return err
	}
	if manifest.Migration < Latest() {
		manifest.Migration = Latest()
		if err := datadir.WriteManifest(env.Dir, manifest); err != nil {
			return err
		}
	}
	for _, s := range steps {
		if err := s.run(env); err != nil {
			return fmt.Errorf("migrate %s of meshgw %s or earlier (step %d): %w", s.what, s.release, s.number, err)
		}
	}
	return nil
}
