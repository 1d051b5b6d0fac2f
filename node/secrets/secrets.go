// Package secrets keeps the secrets of the mesh. A secret is a certificate, key or password file that a
// route table refers to instead of a local file. Secrets are replicated only over encrypted gossip, and
// are encrypted on disk.
//
// uses.go finds the objects that use a secret, and checks.go catches the changes that would break these
// objects.
package secrets

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"maps"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/admincalls"
	"github.com/meshgw/meshgw/internal/files"
	"github.com/meshgw/meshgw/internal/state/owned"
	"github.com/meshgw/meshgw/internal/state/saved"
	"github.com/meshgw/meshgw/routetable"
)

// Secrets are the secrets of the mesh, as the admin API shows and changes them. It is safe for concurrent
// use.
type Secrets struct {
	*saved.Map
	values    *owned.Map
	encrypted func() bool // whether gossip is
	now       func() time.Time
	teamMu    sync.Mutex // held while a team's secret is written, so that its bounds hold
	tables    func() []*routetable.Table
	index     useIndex
	verdicts  verdicts
}

// Bounds of secrets.
const (
	maxSecrets = 20_000
	maxContent = 4 << 20 // bytes, as of the files that a table names
	maxBytes   = 64 << 20
)

// New returns the secrets of a node. encrypted reports whether gossip is encrypted: without that, no secrets
// are accepted. tables returns the route tables in service. changed is called after each change.
func New(encrypted func() bool, now func() time.Time, tables func() []*routetable.Table, changed func()) *Secrets {
	bounds := owned.Bounds{Entries: maxSecrets, Key: routetable.MaxName, Content: maxContent, Bytes: maxBytes}
	values := owned.NewMap(bounds, func(name string, _ []byte) error { return checkName(name) })
	stored := saved.NewMap(saved.MapConfig{File: "secrets.snapshot", Values: values, Now: now, Changed: changed})
	return &Secrets{Map: stored, values: values, encrypted: encrypted, now: now, tables: tables}
}

func checkName(name string) error {
	if !routetable.IsName(name) {
		return errors.New("a secret has a name like other objects: letters, digits, dots, dashes and underscores")
	}
	return nil
}

// Find returns the content of a secret, with a version that changes with it. It implements files.Secrets.
func (s *Secrets) Find(name string) (content []byte, version uint64, ok bool) {
	name, wantsPrevious := strings.CutSuffix(name, files.PreviousSuffix)
	v, version, ok := s.values.Find(name)
	if wantsPrevious {
		return v.Previous, version, len(v.Previous) > 0
	}
	return v.Content, version, ok
}

// Sources returns the programs that own secrets, by name.
func (s *Secrets) Sources() map[string]owned.Source {
	all := maps.Clone(s.values.Sources())
	maps.DeleteFunc(all, func(name string, _ owned.Source) bool { return strings.HasPrefix(name, teamSource) })
	return all
}

// The methods below serve the admin calls. Their errors are *api.Problem.

// Secrets returns the names of all secrets.
func (s *Secrets) Secrets() []api.Secret {
	all := []api.Secret{}
	for name := range s.values.All() {
		if secret, ok := s.describe(name); ok {
			all = append(all, secret)
		}
	}
	return all
}

// PutSecret writes a secret. It is on disk when it returns.
func (s *Secrets) PutSecret(ask api.SecretRequest, source string) (api.Secret, error) {
	nameErr := cmp.Or(checkName(ask.Name), admincalls.CheckNewName(ask.Name))
	switch {
	case !s.encrypted():
		return api.Secret{}, api.NewProblem(
			http.StatusConflict,
			"this node has no keyring, with which it would encrypt the secrets: set --keyring on all nodes",
		)
	case nameErr != nil:
		return api.Secret{}, api.NewProblem(http.StatusUnprocessableEntity, "name: %v", nameErr)
	case ask.Content == "" || len(ask.Content) > maxContent:
		return api.Secret{}, api.NewProblem(
			http.StatusUnprocessableEntity,
			"content: a secret has 1 to %d bytes, not %d",
			maxContent,
			len(ask.Content),
		)
	}
	// The permission is checked first, because the other checks reveal something about the content.
	if err := s.values.MayChange(ask.Name, source); err != nil {
		return api.Secret{}, saved.Problem("secret "+ask.Name, err)
	}
	previous, warning, err := s.checkContent(ask.Name, []byte(ask.Content))
	if err != nil {
		return api.Secret{}, err
	}
	err = s.Put(ask.Name, owned.Value{Source: source, Content: []byte(ask.Content), Previous: previous})
	if err != nil {
		return api.Secret{}, saved.Problem("secret "+ask.Name, err)
	}
	secret, _ := s.describe(ask.Name)
	secret.Warning = strings.TrimSpace(warning + "\n" + owned.Warning("secret "+ask.Name, secret.Source, source))
	return secret, nil
}

// RemoveSecret removes a secret, unless the route table uses it.
func (s *Secrets) RemoveSecret(name, source string) (api.Secret, error) {
	if _, _, exists := s.values.Find(
		name,
	); !exists { // the mesh may have the secret, and it must not arrive after the check
		if err := s.File.AwaitStart(); err != nil {
			return api.Secret{}, saved.Problem("secret "+name, err)
		}
	}
	if _, _, exists := s.values.Find(name); exists && s.values.MayChange(name, source) == nil {
		if err := s.checkRemoval(name); err != nil {
			return api.Secret{}, err
		}
	}
	return s.ForceRemoveSecret(name, source)
}

// ForceRemoveSecret removes a secret even if the route table uses it.
func (s *Secrets) ForceRemoveSecret(name, source string) (api.Secret, error) {
	removed, _ := s.describe(name)
	if err := s.Remove(name, source); err != nil {
		return api.Secret{}, saved.Problem("secret "+name, err)
	}
	return removed, nil
}

func (s *Secrets) describe(name string) (secret api.Secret, ok bool) {
	v, _, ok := s.values.Find(name)
	sum := sha256.Sum256(v.Content)
	return api.Secret{Name: name, SHA256: hex.EncodeToString(sum[:]), Source: v.Source}, ok
}
