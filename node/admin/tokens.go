package admin

import (
	"crypto/sha256"
	"crypto/subtle"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/admincalls"
	"github.com/meshgw/meshgw/internal/files"
	"github.com/meshgw/meshgw/internal/text/textfile"
)

// Values of Token.Role.
const (
	RoleRead  = api.RoleRead
	RoleWrite = api.RoleWrite // includes reading

	// RoleSource is for programs that tell the mesh of services. It reads, and writes routes,
	// endpoint sets and secrets of its own.
	RoleSource = api.RoleSource

	// RolePurge is for content management systems. It may purge caches, and may not even read.
	RolePurge = api.RolePurge

	// RoleTenants is for the application that signs customers up. It may manage the stored tenants, and nothing else.
	RoleTenants = api.RoleTenants
)

// minTokenLength is the length from which a token is hard to guess.
const minTokenLength = 16

// Token authenticates a caller by a bearer token, of which it has only the SHA-256, or by
// a client certificate.
type Token struct {
	Name string
	Role string
	id   string // of a stored token or a rule
	sum  [sha256.Size]byte
	san  string // name in a client certificate, instead of a token
	weak bool   // shorter than minTokenLength
}

// Tokens lists all callers with access.
type Tokens []Token

// NoCallers returns Tokens that accept no caller. Unlike an empty list, they keep the API closed to programs on this machine.
func NoCallers() Tokens { return Tokens{{}} } // no text has a zero hash

// ReadTokens reads a tokens file. See ParseTokens.
func ReadTokens(path string, getenv func(string) string) (Tokens, error) {
	data, err := files.ReadSmall(path)
	if err != nil {
		return nil, fmt.Errorf("read admin tokens: %w", err)
	}
	tokens, err := ParseTokens(path, data, getenv)
	if err == nil && len(tokens) == 0 {
		err = fmt.Errorf("%s: the file has no tokens", path)
	}
	return tokens, err
}

// ParseTokens parses lines of the form NAME ROLE TOKEN. It skips empty lines and lines
// that start with #. TOKEN can be ${VARIABLE} for an environment variable, or san:NAME
// for client certificates with this name. The error lists all invalid lines, but no
// tokens. Despite an error, the result has the callers whose only line is valid.
func ParseTokens(path string, data []byte, getenv func(string) string) (Tokens, error) {
	text, err := textfile.Decode(data)
	if at, ok := errors.AsType[*textfile.Error](err); ok {
		return nil, fmt.Errorf("%s:%d: %s", path, at.Line, at.Cause)
	}
	var (
		tokens Tokens
		errs   []error
		names  = map[string]bool{}
		n      int
	)
	for line := range strings.Lines(textfile.Plain(string(text))) {
		n++
		line = strings.TrimSpace(line)
		if line == "" || strings.HasPrefix(line, "#") {
			continue
		}
		f := strings.Fields(line)
		isRepeated := names[f[0]]
		names[f[0]] = true
		if isRepeated {
			tokens = slices.DeleteFunc(tokens, func(t Token) bool { return t.Name == f[0] })
		}
		switch {
		case len(f) != 3:
			errs = append(errs, fmt.Errorf("%s:%d: a line must be NAME ROLE TOKEN", path, n))
		case !(admincalls.AllRoles | admincalls.Teams).Has(f[1]):
			const format = "%s:%d: %s: the role must be read, write, source, purge, tenants, team:NAME or team-read:NAME"
			errs = append(errs, fmt.Errorf(format, path, n, f[0]))
		case isRepeated:
			errs = append(errs, fmt.Errorf("%s:%d: %s: duplicate name", path, n, f[0]))
		default:
			t, err := newToken(f[0], f[1], f[2], getenv)
			if err != nil {
				errs = append(errs, fmt.Errorf("%s:%d: %s: %w", path, n, f[0], err))
				continue
			}
			tokens = append(tokens, t)
		}
	}
	return tokens, errors.Join(errs...)
}

// newToken parses the third column of a line.
func newToken(name, role, text string, getenv func(string) string) (Token, error) {
	t := Token{Name: name, Role: role}
	if bare := strings.Trim(text, `"'`); bare != "" {
		text = bare // people quote it, as in other files
	}
	if san, ok := strings.CutPrefix(text, "san:"); ok {
		t.san = san
		if san == "" {
			return t, errors.New("\"san:\" needs a name from the certificate, such as san:ops.example.com")
		}
		return t, nil
	}
	if variable, ok := strings.CutPrefix(text, "${"); ok {
		variable, ok = strings.CutSuffix(variable, "}")
		text = getenv(variable)
		if !ok || text == "" {
			return t, errors.New("must be ${VARIABLE}, and the variable must be set in the environment")
		}
	}
	t.sum = sha256.Sum256([]byte(text))
	t.weak = len(text) < minTokenLength
	return t, nil
}

// AskForCertificates reports whether any token is for client certificates.
func (ts Tokens) AskForCertificates() bool {
	return slices.ContainsFunc(ts, func(t Token) bool { return t.san != "" })
}

// findByCert returns the first token whose name is in the client certificate, which TLS has
// verified. A wildcard name matches only a certificate with the same wildcard.
func (ts Tokens) findByCert(state *tls.ConnectionState) (Token, bool) {
	if state == nil || len(state.PeerCertificates) == 0 {
		return Token{}, false
	}
	c := state.PeerCertificates[0]
	for _, t := range ts {
		if t.san != "" && hasSAN(c, t.san) {
			return t, true
		}
	}
	return Token{}, false
}

// hasSAN reports whether san is one of the DNS names, email addresses or URIs of a certificate.
func hasSAN(c *x509.Certificate, san string) bool {
	return slices.Contains(c.DNSNames, san) ||
		slices.Contains(c.EmailAddresses, san) ||
		slices.ContainsFunc(c.URIs, func(u *url.URL) bool { return u.String() == san })
}

// find returns the token with the given text. It compares all hashes in constant time, to
// prevent timing attacks.
func (ts Tokens) find(given string) (Token, bool) {
	sum := sha256.Sum256([]byte(given))
	found := -1
	for i := range ts { // a token for certificates has a zero hash, which no text has
		found = subtle.ConstantTimeSelect(subtle.ConstantTimeCompare(ts[i].sum[:], sum[:]), i, found)
	}
	if found < 0 {
		return Token{}, false
	}
	return ts[found], true
}
