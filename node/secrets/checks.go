package secrets

import (
	"fmt"
	"maps"
	"net/http"
	"slices"
	"sync"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/files"
	"github.com/meshgw/meshgw/routetable"
)

// Nodes keep what they have loaded when a secret is removed or gets unusable content. Such a change would therefore
// show only at the next restart, or on the next new node. The checks in this file catch it when it is made.

// usesOf returns the uses of a secret in the tables that this node serves.
func (s *Secrets) usesOf(name string) []use { return s.index.of(s.tables())[files.SecretPath(name)] }

// checkRemoval rejects the removal of a secret that is in use.
func (s *Secrets) checkRemoval(name string) error {
	if uses := s.usesOf(name); len(uses) > 0 {
		return api.NewProblem(
			http.StatusConflict,
			`secret %s is in use by %s, which would fail at the next start of a node. `+
				`Change the route table first. To remove the secret anyway, add --force, or "force": true in the API`,
			name,
			usersOf(uses),
		)
	}
	return nil
}

// checkContent checks new content for a secret against the uses of that secret. A certificate and its key are renewed
// one after the other, so content that spoils a pair gets only a warning. previous is then the content that the
// last valid pair has.
func (s *Secrets) checkContent(name string, content []byte) (previous []byte, warning string, err error) {
	after := func(other string) ([]byte, uint64, bool) {
		if other == name {
			return content, 0, true
		}
		return s.Find(other)
	}
	for _, uses := range byNeed(s.usesOf(name)) {
		need := uses[0].need
		why := need.check(after)
		switch {
		case why == nil:
		case need.content != certificateAndKey:
			if need.check(s.Find) == nil { // an object that is broken anyway must not block the others
				return nil, "", api.NewProblem(
					http.StatusConflict,
					"secret %s was not changed, because %s could not use it: %v",
					name,
					usersOf(uses),
					why,
				)
			}
		case previous == nil:
			previous = s.lastValid(name, need)
			warning = describe(uses, why, previous != nil)
		}
	}
	return previous, warning, nil
}

// lastValid returns the content that a secret has in the last valid pair, or nil if there is no valid pair.
func (s *Secrets) lastValid(name string, pair need) []byte {
	read := readerOf(s.Find)
	valid, err := files.LastValidPair(pair.path, pair.key, read)
	if err != nil {
		return nil
	}
	path := valid.KeyPath
	if pair.path == files.SecretPath(name) {
		path = valid.CertPath
	}
	content, _ := read(path) // nil if the secret has just been removed
	return content
}

// describe says that objects cannot use the current content of their secrets.
func describe(uses []use, why error, hasValidPair bool) string {
	text := fmt.Sprintf("%s: %v", usersOf(uses), why)
	if hasValidPair {
		return text + ". The last valid certificate and key stay in use until both secrets match"
	}
	return text + ". A node that starts now cannot serve this"
}

// verdicts keeps the results of checks, because parsing thousands of keys takes seconds.
type verdicts struct {
	mu   sync.Mutex
	last map[need]verdict
}

type verdict struct {
	versions     [2]uint64 // the versions of the secrets that were checked
	err          error
	hasValidPair bool
}

// Problems describes the objects that cannot use the current content of their secrets.
func (s *Secrets) Problems() (all []string) {
	s.verdicts.mu.Lock()
	defer s.verdicts.mu.Unlock()
	find := files.Secrets(s.Find)
	index := s.index.of(s.tables())
	now := map[need]verdict{}
	for _, path := range slices.Sorted(maps.Keys(index)) {
		for _, uses := range byNeed(index[path]) {
			need := uses[0].need
			if _, done := now[need]; done {
				continue
			}
			versions := [2]uint64{find.Version(need.path), find.Version(need.key)}
			v, known := s.verdicts.last[need]
			if !known || v.versions != versions || v.err != nil { // a file of the pair may have been corrected
				v = need.judge(find, versions)
			}
			now[need] = v
			if v.err != nil {
				all = append(all, describe(uses, v.err, v.hasValidPair))
			}
		}
	}
	s.verdicts.last = now
	return all
}

func (n need) judge(secrets files.Secrets, versions [2]uint64) verdict {
	v := verdict{versions: versions, err: n.check(secrets)}
	if v.err != nil && n.content == certificateAndKey {
		_, err := files.LastValidPair(n.path, n.key, readerOf(secrets))
		v.hasValidPair = err == nil
	}
	return v
}

// Missing returns a warning for each object of a table that names a secret which the mesh does not have.
func (s *Secrets) Missing(t *routetable.Table) (warnings routetable.Problems) {
	index := usesIn(t)
	for _, path := range slices.Sorted(maps.Keys(index)) {
		if _, err := files.Secrets(s.Find).Read(path, maxContent); err != nil {
			for _, u := range index[path] {
				warnings = append(warnings, routetable.Problem{
					Severity: routetable.Warning,
					Object:   u.object.String(),
					Message:  fmt.Sprintf("%s %s: %v", u.object.Kind, u.object.Name, err),
				})
			}
		}
	}
	return warnings
}
