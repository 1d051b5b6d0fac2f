package backup

import (
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/admincalls"
	"github.com/meshgw/meshgw/internal/state/datastate"
	"github.com/meshgw/meshgw/internal/state/saved"
)

const mediaType = "application/octet-stream"

// Keyring encrypts a backup. gossip.Mesh implements it.
type Keyring interface {
	PrimaryKey() string      // returns "" if there is no gossip key
	Seal(data []byte) []byte // returns data if there is no gossip key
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
	// Load loads the snapshot of a state into an empty replica, as a starting node would.
	Load Loader
	// Unreadable returns the files of the data directory that are damaged and unrecovered, or whose key is missing.
	Unreadable func() []string
	// Last is told of each backup that a client has received.
	Last *LastSave

	mu sync.Mutex // held while a backup is made, which needs several copies of the states in memory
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
	file, err := s.Save()
	if err != nil {
		return nil, err
	}
	return http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", mediaType)
		w.Header().Set("Content-Length", strconv.Itoa(len(file)))
		w.Header().Set("Cache-Control", "no-store")
		if _, err := w.Write(file); err == nil { // the client notices an incomplete response
			s.Last.record()
		}
	}), nil
}

// Save returns the content of a backup file. It fails if a state lacks entries or could not be restored, because that
// backup could replace a good one. The caller has checked that the node is complete.
func (s *Source) Save() ([]byte, error) {
	rows, err := s.States.BackedUp()
	if err != nil {
		return nil, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	header := s.Describe()
	unreadable := s.Unreadable()
	var snapshots []snapshot
	var omitted []string
	for _, row := range rows {
		if row.Encrypted && s.Keys.PrimaryKey() == "" {
			omitted = append(omitted, row.Name)
			continue
		}
		if i := slices.IndexFunc(unreadable, row.HasFile); i >= 0 {
			return nil, lostProblem(unreadable[i], row.Name)
		}
		taken := row.TakeSnapshot()
		if err := s.Load(row.Name, taken.Data); err != nil {
			return nil, fmt.Errorf("no backup was made, because a node could not load its state %s: %w", row.Name, err)
		}
		state := State{Name: row.Name, File: taken.File, Count: taken.Count, Encrypted: row.Encrypted}
		snapshots = append(snapshots, snapshot{State: state, data: taken.Data})
	}
	if len(omitted) > 0 {
		const warning = "the node has no keyring, so the backup is not encrypted and lacks these states: "
		header.Warnings = append(header.Warnings, warning+strings.Join(omitted, ", "))
	}
	return encode(header, snapshots, s.Keys)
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
