package backup

import (
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/admincalls"
	"github.com/meshgw/meshgw/internal/state/datastate"
	"github.com/meshgw/meshgw/internal/state/saved"
)

const mediaType = "application/octet-stream"

// Keyring encrypts a backup. gossip.Mesh implements it.
type Keyring interface {
	// Sealer returns a function that appends encrypted data to dst, or nil if there is no gossip key.
	Sealer() func(dst, data []byte) []byte
}

// A Loader loads the snapshot of a state into an empty replica, with the decoder that a starting node uses. It returns
// saved.ErrUnknown if it has no decoder for the state.
type Loader func(state string, snapshot []byte) error

// Source makes backups at a running node. It is safe for concurrent use.
type Source struct {
	States *saved.Table
	Keys   Keyring

	// Describe returns the header of a new backup, without its format, key and states.
	Describe func() Header
	// Check returns an error if a starting node could not load the snapshot of a state.
	Check Loader
	// Unreadable returns the files of the data directory that are damaged and unrecovered, or whose key is missing.
	Unreadable func() []string
	// Last is told of each backup that a client has received.
	Last *LastSave
}

// Calls returns the admin call that saves a backup.
func (s *Source) Calls() []admincalls.Call {
	return admincalls.Group("Backups", []admincalls.Call{{
		Pattern: "GET /v1/backup", ID: "saveBackup",
		Roles:  admincalls.Write,
		Needs:  datastate.Complete,
		Denial: "a backup has the whole route table and the hashes of keys, so it needs the role write",
		About: "Download a backup of the mesh, for `meshgw backup restore`. " +
			"If the node has a gossip key, the backup is encrypted with that key.",
		Query:  admincalls.Strict,
		Large:  true,
		Result: "", Media: mediaType,
		Statuses: admincalls.Statuses{
			409: "The node could not load a file of its data directory, for example because a gossip key is missing.",
			503: "The data state of the node is not `complete`.",
		},
		Audit:  admincalls.NamesNothing(),
		Handle: s.handle,
	}})
}

func (s *Source) handle(*admincalls.Request) (any, error) {
	taken, err := s.Take()
	if err != nil {
		return nil, err
	}
	return download{taken, s.Last}, nil
}

// Take takes the snapshots for a backup. It fails if a state lacks entries or could not be restored, because that
// backup could replace a good one. The caller has checked that the node is complete.
func (s *Source) Take() (*Taken, error) {
	taken := &Taken{seal: s.Keys.Sealer()}
	if err := s.fill(taken); err != nil {
		taken.Close()
		return nil, err
	}
	return taken, nil
}

func (s *Source) fill(taken *Taken) error {
	rows, err := s.States.BackedUp()
	if err != nil {
		return err
	}
	header := s.Describe()
	unreadable := s.Unreadable()
	var omitted []string
	for _, row := range rows {
		if row.Encrypted && taken.seal == nil {
			omitted = append(omitted, row.Name)
			continue
		}
		if i := slices.IndexFunc(unreadable, row.HasFile); i >= 0 {
			return lostProblem(unreadable[i], row.Name)
		}
		stream, count, err := s.snapshotOf(row)
		if err != nil {
			return fmt.Errorf("no backup was made, because a node could not load its state %s: %w", row.Name, err)
		}
		taken.add(State{Name: row.Name, Count: count, Encrypted: row.Encrypted}, stream)
	}
	if len(omitted) > 0 {
		const warning = "the node has no keyring, so the backup is not encrypted and lacks these states: "
		header.Warnings = append(header.Warnings, warning+strings.Join(omitted, ", "))
	}
	return taken.finish(header)
}

// snapshotOf returns the checked snapshot of a state.
func (s *Source) snapshotOf(row saved.Row) (stream saved.Stream, count *int, err error) {
	if row.OpenSnapshot != nil {
		stream, err = row.OpenSnapshot()
		return stream, nil, err
	}
	inMemory := row.TakeSnapshot()
	return inMemory.Stream(), inMemory.Count, s.Check(row.Name, inMemory.Data)
}

func lostProblem(file, state string) error {
	return api.NewProblem(
		http.StatusConflict,
		"this node could not load %s, so the state %s lacks entries unless an older node had them. "+
			"If nothing is missing, move that file out of the data directory, and save again. "+
			"Otherwise keep your earlier backups",
		file,
		state,
	)
}
