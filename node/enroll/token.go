package enroll

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"net"
	"strconv"
	"strings"

	"github.com/meshgw/meshgw/internal/text/textfile"
)

// A token is tokenPrefix, followed by these fields in base64url: the length of the addresses in two bytes, the
// addresses separated by commas, the SHA-256 hash of the inviting node's public key, and the secret.
const (
	tokenPrefix  = "mgw1-"
	secretSize   = 24
	maxAddresses = 8
)

// Token is an invitation as the new machine sees it.
type Token struct {
	text      string
	addresses []string // the gossip port of the inviting node
	issuer    string   // the fingerprint of the inviting node's key
}

func newToken(addresses []string, issuerKey []byte) Token {
	joined := strings.Join(addresses, ",")
	issuer := sha256.Sum256(issuerKey)
	secret := make([]byte, secretSize)
	_, _ = rand.Read(secret) // never fails
	data := append(binary.BigEndian.AppendUint16(nil, uint16(len(joined))), joined...)
	data = append(append(data, issuer[:]...), secret...)
	return Token{
		text:      tokenPrefix + base64.RawURLEncoding.EncodeToString(data),
		addresses: addresses,
		issuer:    fingerprint(issuerKey),
	}
}

// ParseToken decodes a token, or the command that 'meshgw invite' printed. It ignores quotes around the token, and
// the white space that terminals and mail programs insert into long lines. Errors do not quote the token.
func ParseToken(text string) (Token, error) {
	text = strings.Join(strings.Fields(textfile.Plain(text)), "")
	if _, argument, found := strings.Cut(text, "meshgwjoin"); found {
		text = argument
	}
	text = strings.Trim(text, "\"'`“”‘’")
	if !strings.HasPrefix(text, tokenPrefix) {
		return Token{}, errors.New("this is not a join token: run 'meshgw invite' on a node of the mesh to get a token")
	}
	damaged := errors.New("the token is incomplete or damaged: copy the whole line that 'meshgw invite' printed")
	data, err := base64.RawURLEncoding.DecodeString(text[len(tokenPrefix):])
	if err != nil || len(data) < 2 {
		return Token{}, damaged
	}
	end := 2 + int(binary.BigEndian.Uint16(data))
	if len(data) != end+sha256.Size+secretSize {
		return Token{}, damaged
	}
	t := Token{
		text:      text,
		addresses: strings.Split(string(data[2:end]), ","),
		issuer:    hex.EncodeToString(data[end : end+sha256.Size]),
	}
	if checkAddresses(t.addresses) != nil {
		return Token{}, damaged
	}
	return t, nil
}

// ID identifies a token without revealing it. It covers the whole text, so an altered token is an unknown token.
func (t Token) ID() string { return fingerprint([]byte(t.text)) }

func checkAddresses(addresses []string) error {
	if len(addresses) > maxAddresses {
		return fmt.Errorf("a token has at most %d addresses", maxAddresses)
	}
	for _, address := range addresses {
		host, port, err := net.SplitHostPort(address)
		number, _ := strconv.ParseUint(port, 10, 64)
		unusable := strings.ContainsFunc(host, func(r rune) bool {
			return r <= ' ' || r > '~' || strings.ContainsRune(",/@", r)
		})
		isHost := host != "" && len(host) <= 253 && !unusable
		isPort := number > 0 && number <= 65535
		if err != nil || !isHost || !isPort {
			return fmt.Errorf("%q: want HOST or HOST:PORT", address)
		}
	}
	return nil
}
