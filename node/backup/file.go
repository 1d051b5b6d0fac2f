// Package backup saves the replicated states of a mesh in one file, and founds a new mesh from that file.
//
// Read file.go first, which has the format. source.go takes a backup at a running node, write.go encodes it, and
// download.go sends it. replace.go writes it to disk, read.go reads it, and restore.go turns it into a data directory.
// lastsave.go has the time of a node's last backup.
package backup

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"time"

	"github.com/meshgw/meshgw/gossip/keyring"
)

// A backup has four parts:
//
//	meshgw backup 1\n   the version of the format
//	{...}\n             the Header as JSON, which can be read without a key
//	body                the list of states as a line of JSON, and then their snapshots; sealed if there is a gossip key
//	checksum            the SHA-256 hash of everything before it
//
// The body repeats the list of states, because only the body is authenticated. It is not compressed, because its size
// would then reveal secrets to a caller who can write other entries.
//
// A body of more than partSize bytes is sealed in parts, so that a node need not have all of it in memory. Each later
// part begins with the authentication tag of the previous part, which fixes their order. The list shows if parts are
// missing at the end.
const (
	magic  = "meshgw backup "
	format = 1

	partSize = 4 << 20 // the seals of the largest backup fit into maxFrame
	linkSize = 16      // the tag, with which a sealed part ends
)

// Header describes a backup.
type Header struct {
	Format   int       `json:"format"`
	Created  time.Time `json:"created"`
	Version  string    `json:"version"` // of the node that has saved the backup
	Node     string    `json:"node"`
	Mesh     string    `json:"mesh,omitempty"` // the mesh's ID; empty for a young mesh
	Key      string    `json:"key,omitempty"`  // the fingerprint of the gossip key; empty without encryption
	States   []State   `json:"states"`
	Warnings []string  `json:"warnings,omitempty"` // what the backup lacks

	// Migration is the number of the last migration that the saving node knew. It is zero up to 0.9.0.
	Migration int `json:"migration,omitempty"`

	// PartBytes is the size of each sealed part but the last. It is zero if the body is not divided.
	PartBytes int `json:"part_bytes,omitempty"`
}

// State describes the snapshot of one replicated state.
type State struct {
	Name      string `json:"name"`
	File      string `json:"file"`
	Bytes     int    `json:"bytes"`
	Count     *int   `json:"count,omitempty"`     // as in saved.Snapshot
	Encrypted bool   `json:"encrypted,omitempty"` // a node encrypts File with the gossip key
}

// Backup is a backup whose checksum is right.
type Backup struct {
	Header
	body []byte
}

// snapshot is a state with its content.
type snapshot struct {
	State
	data []byte
}

var (
	errNoBackup = errors.New("the file is not a backup from 'meshgw backup save'")
	errDamaged  = errors.New("the backup is cut off or damaged, because its checksum is wrong")
	errAsText   = errors.New("the backup is damaged, because it was converted as text: copy it as a binary file")
	errContent  = errors.New("the backup has a right checksum, but its content is invalid")
)

// Parse checks the content of a backup file, and reads its header. It needs no key.
func Parse(file []byte) (*Backup, error) {
	if err := checkFormat(file); err != nil {
		return nil, err
	}
	end := max(0, len(file)-sha256.Size)
	if sum := sha256.Sum256(file[:end]); !bytes.Equal(sum[:], file[end:]) {
		return nil, errDamaged
	}
	_, rest, _ := bytes.Cut(file[:end], []byte("\n"))
	line, body, _ := bytes.Cut(rest, []byte("\n"))
	b := &Backup{body: body}
	if json.Unmarshal(line, &b.Header) != nil || b.Key != keyring.Fingerprint(body) {
		return nil, errContent
	}
	return b, nil
}

// checkFormat returns an error unless the first line of a file names the format that this release reads.
func checkFormat(file []byte) error {
	line, _, isWhole := bytes.Cut(file, []byte("\n"))
	text, isBackup := bytes.CutPrefix(line, []byte(magic))
	version, err := strconv.Atoi(string(text))
	switch {
	case len(file) == 0:
		return errors.New("the file is empty")
	case isCompressed(file):
		return errors.New("the file is compressed: unpack it first")
	case isConverted(line):
		return errAsText
	case !isBackup:
		return errNoBackup
	case err != nil || !isWhole:
		return errDamaged
	case version != format:
		return fmt.Errorf(
			"the backup has the format %d, but this release reads only %d: use a newer meshgw",
			version,
			format,
		)
	}
	return nil
}

// isCompressed reports whether a file begins like those of gzip, xz or zstd.
func isCompressed(file []byte) bool {
	marks := []string{"\x1f\x8b", "\xfd7zXZ", "\x28\xb5\x2f\xfd"}
	return slices.ContainsFunc(marks, func(mark string) bool { return bytes.HasPrefix(file, []byte(mark)) })
}

// isConverted reports whether the first line of a backup has got a byte order mark, UTF-16 or a carriage return. That
// happens in PowerShell's redirections and with "kubectl exec -t".
func isConverted(line []byte) bool {
	start := bytes.ReplaceAll(line[:min(len(line), 64)], []byte{0}, nil)
	at := bytes.Index(start, []byte(magic))
	hasMark := at > 0 && start[0] >= 0xef
	return hasMark || (at == 0 && bytes.HasSuffix(start, []byte("\r")))
}

// stateFile matches the files that a backup may restore. It excludes other directories and the node's credentials.
var stateFile = regexp.MustCompile(`^[a-z0-9-]+\.snapshot$`)

// open decrypts the body with one of the keys, and returns its snapshots.
func (b *Backup) open(keys [][]byte) ([]snapshot, error) {
	body, err := b.unseal(keys)
	if _, ok := errors.AsType[missingKey](err); ok {
		return nil, fmt.Errorf(
			"the backup is encrypted with the gossip key %s: use --keyring with the keyring that the mesh had on %s",
			b.Key,
			b.Created.Format(time.DateOnly),
		)
	}
	if err != nil {
		return nil, errContent
	}
	list, data, _ := bytes.Cut(body, []byte("\n"))
	var states []State
	if json.Unmarshal(list, &states) != nil {
		return nil, errContent
	}
	var snapshots []snapshot
	for _, s := range states {
		fits := s.Bytes >= 0 && s.Bytes <= len(data)
		lacksKey := s.Encrypted && b.Key == ""
		if !fits || lacksKey || !stateFile.MatchString(s.File) {
			return nil, errContent
		}
		snapshots = append(snapshots, snapshot{State: s, data: data[:s.Bytes:s.Bytes]})
		data = data[s.Bytes:]
	}
	return snapshots, nil
}

// unseal decrypts the body.
func (b *Backup) unseal(keys [][]byte) ([]byte, error) {
	if b.PartBytes <= 0 {
		return keyring.Open(keys, b.body)
	}
	body := make([]byte, 0, len(b.body))
	var link []byte
	for sealed := range slices.Chunk(b.body, b.PartBytes) {
		if b.Key == "" || !keyring.SameKey(sealed, b.body) { // Open would accept a part that is not sealed
			return nil, errContent
		}
		part, err := keyring.Open(keys, sealed)
		if err != nil {
			return nil, err
		}
		data, isNext := bytes.CutPrefix(part, link)
		if !isNext {
			return nil, errContent
		}
		body = append(body, data...)
		link = sealed[len(sealed)-linkSize:]
	}
	return body, nil
}

// missingKey is the error of keyring.Open if the key is not in the keyring.
type missingKey interface {
	error
	MissingKey()
}
