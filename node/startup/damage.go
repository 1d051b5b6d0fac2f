package startup

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"github.com/meshgw/meshgw/internal/loop"
	"github.com/meshgw/meshgw/internal/state/datadir"
	"github.com/meshgw/meshgw/internal/state/meshrecord"
	"github.com/meshgw/meshgw/internal/state/saved"
)

// recoveryPause is the time between two searches for a complete peer.
const recoveryPause = time.Second

// Damage knows the damaged files of replicated states. Such a file is unrecovered until a complete peer has sent its
// state, or an operator has accepted the loss. Files are only read at the start, so no further file becomes unrecovered later.
type Damage struct {
	dir     *datadir.Dir
	dirPath string
	rows    []saved.Row

	isPresent atomic.Bool // there are unrecovered files
}

// FindDamage looks for unrecovered files after all states were loaded. If one of them guards, it marks the node as
// incomplete. dirPath is the path of dir, for messages.
func FindDamage(dir *datadir.Dir, dirPath string, table *saved.Table, record *meshrecord.Record) *Damage {
	d := &Damage{dir: dir, dirPath: dirPath, rows: table.Replicated()}
	d.isPresent.Store(len(d.Files()) > 0)
	if len(d.guardingFiles()) > 0 {
		record.MarkDamaged()
	}
	return d
}

// Files returns the unrecovered files of all replicated states.
func (d *Damage) Files() []string {
	return slices.DeleteFunc(d.dir.UnrecoveredFiles(), func(name string) bool {
		return !slices.ContainsFunc(d.rows, func(row saved.Row) bool { return row.HasFile(name) })
	})
}

// guardingFiles returns the unrecovered files that make the node incomplete. A damaged record is one of them, because it
// may have said that the node is incomplete.
func (d *Damage) guardingFiles() []string {
	return slices.DeleteFunc(d.dir.UnrecoveredFiles(), func(name string) bool {
		guards := func(row saved.Row) bool { return row.Guards && row.HasFile(name) }
		return !meshrecord.IsFile(name) && !slices.ContainsFunc(d.rows, guards)
	})
}

// unreplaced returns the files that were set aside, except those of replicated states whose damage has ended.
func (d *Damage) unreplaced() []string {
	unrecovered := d.dir.UnrecoveredFiles()
	return slices.DeleteFunc(d.dir.Damaged(), func(name string) bool {
		isReplicated := slices.ContainsFunc(d.rows, func(row saved.Row) bool { return row.HasFile(name) })
		return isReplicated && !slices.Contains(unrecovered, name)
	})
}

// Accept ends the damage of some of Files, because a peer has sent their entries or an operator does without them.
func (d *Damage) Accept(files []string) error {
	var errs []error
	for _, name := range files {
		errs = append(errs, d.dir.MarkFileRecovered(name))
	}
	d.isPresent.Store(len(d.Files()) > 0)
	return errors.Join(errs...)
}

// firstPath returns the path of the first of the files, or "".
func (d *Damage) firstPath(files []string) string {
	if len(files) == 0 {
		return ""
	}
	return filepath.Join(d.dirPath, files[0])
}

// WhyDamaged describes an unrecovered file, and what an operator can do. It returns "" if there is no such file.
func (s *Startup) WhyDamaged() string {
	path := s.damage.firstPath(s.damage.Files())
	if path == "" {
		return ""
	}
	const format = "this node may lack data because of the damaged file %s, so it serves no backups and no new nodes " +
		"until a complete node has sent that data. If there is no complete node, restore a backup, " +
		"or accept the loss with 'meshgw accept-loss'"
	return fmt.Sprintf(format, path)
}

// recoverFiles fetches the states with unrecovered files from complete peers, until no such file is left or ctx ends.
func (s *Startup) recoverFiles(ctx context.Context) {
	select {
	case <-ctx.Done():
	case <-s.fetcher.complete:
	}
	for ctx.Err() == nil && s.damage.isPresent.Load() {
		fetched := s.fetchDamagedStates(ctx)
		if len(fetched) > 0 && s.saveStates() != nil {
			fetched = nil // the doctor reports the files that cannot be written
		}
		if err := s.damage.Accept(fetched); err == nil && len(fetched) > 0 {
			s.log.Info().Str("file", fetched[0]).Int("files", len(fetched)).
				Msg("a complete node has sent the entries of damaged files")
		}
		loop.Pause(ctx, recoveryPause)
	}
}

// fetchDamagedStates returns the unrecovered files whose states a complete peer has now sent.
func (s *Startup) fetchDamagedStates(ctx context.Context) (fetched []string) {
	ctx, cancel := context.WithTimeout(ctx, longestFetch)
	defer cancel()
	files := s.damage.Files()
	if len(files) == 0 {
		return nil
	}
	sources := s.fetcher.survey(ctx, 0).sources
	for _, row := range s.damage.rows {
		ofRow := slices.DeleteFunc(slices.Clone(files), func(name string) bool { return !row.HasFile(name) })
		sends := func(addr string) bool { return s.fetcher.cfg.Mesh.FetchFrom(ctx, row.Name, addr) == nil }
		if len(ofRow) > 0 && slices.ContainsFunc(sources, sends) {
			fetched = append(fetched, ofRow...)
		}
	}
	return fetched
}
