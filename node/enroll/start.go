package enroll

import (
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/meshgw/meshgw/gossip/keyring"
	"github.com/meshgw/meshgw/internal/pemfile"
	"github.com/meshgw/meshgw/node/enroll/membership"
	"github.com/meshgw/meshgw/node/settings"
)

// joinAgain is the advice for a machine whose credentials cannot be used.
const joinAgain = "Run 'meshgw invite' on a running node, and 'meshgw join --force TOKEN' on this machine"

// Member is what the data directory of a node says about its place in the mesh. The node need not be running.
type Member struct {
	cfg      *settings.Config
	identity *Identity
	state    state
}

// ReadMember reads the keys and the enrollment state of the node with these settings.
func ReadMember(cfg *settings.Config) (*Member, error) {
	id, err := loadIdentity(cfg)
	if err != nil {
		return nil, err
	}
	keys, err := ReadKeyring(cfg.Gossip.KeyringFile)
	if err != nil {
		return nil, err
	}
	m := &Member{cfg: cfg, identity: id}
	path := filepath.Join(cfg.DataDir, StateFile)
	data, err := os.ReadFile(path)
	if errors.Is(err, os.ErrNotExist) { // an earlier start may have lacked the gossip key
		data, err = os.ReadFile(path + ".locked")
	}
	if err == nil {
		data, err = keyring.Open(keys, data)
	}
	if err == nil {
		err = json.Unmarshal(data, &m.state)
	}
	if isMissingKey(err) {
		return nil, fmt.Errorf(
			"%s has the key of the mesh CA: %w. Add the old gossip key to the end of %s for one start, or join again. %s",
			path,
			err,
			cfg.Gossip.KeyringFile,
			joinAgain,
		)
	} else if err != nil {
		return nil, fmt.Errorf("read %s: %w. %s", path, err, joinAgain)
	}
	return m, nil
}

func isMissingKey(err error) bool {
	_, ok := errors.AsType[interface {
		error
		MissingKey()
	}](err)
	return ok
}

// CheckName returns an error unless the node's settings have the name that the mesh knows its keys by.
func (m *Member) CheckName() error { return m.state.checkName(m.cfg.Node.Name, m.identity) }

// Repair returns the files that a node must write before it starts, because its certificate has expired, is not
// valid yet or is damaged. It returns no files if the certificate is valid.
func Repair(cfg *settings.Config, now time.Time) ([]File, error) {
	m, err := ReadMember(cfg)
	if isMissingKey(err) {
		return nil, err
	}
	roots, rootsErr := pemfile.Certificates(cfg.MeshTLS.CA, os.ReadFile)
	certificate, _ := os.ReadFile(cfg.MeshTLS.Cert) // an unreadable certificate is replaced
	if rootsErr != nil || verify(certificate, roots, cfg.Node.Name, now) == nil {
		return nil, nil // loading the certificates reports a bad CA file
	}
	if err == nil {
		err = m.CheckName()
	}
	if err != nil {
		return nil, err
	}
	certificate, err = m.state.Authority.issue(cfg.Node.Name, m.identity, now, cfg.MeshTLS.Lifetime)
	if err != nil {
		return nil, err
	}
	files := []File{{cfg.MeshTLS.Cert, certificate}}
	if verify(certificate, roots, cfg.Node.Name, now) == nil {
		return files, nil
	}
	trusted, err := m.state.Authority.validAt(now)
	if err != nil {
		return nil, err
	}
	for _, root := range roots { // an unfinished revocation needs the other CA
		trusted = append(trusted, encodePEM("CERTIFICATE", root.Raw)...)
	}
	return append(files, File{cfg.MeshTLS.CA, trusted}), nil
}

// verify returns why a node with these roots would reject a certificate in PEM format.
func verify(certificate []byte, roots []*x509.Certificate, name string, now time.Time) error {
	block, _ := pem.Decode(certificate)
	if block == nil {
		return errors.New("the certificate is not in PEM format")
	}
	leaf, err := x509.ParseCertificate(block.Bytes)
	if err != nil {
		return err
	}
	pool := x509.NewCertPool()
	for _, root := range roots {
		pool.AddCert(root)
	}
	_, err = leaf.Verify(x509.VerifyOptions{DNSName: name, Roots: pool, CurrentTime: now})
	return err
}

// Prepare makes the data directory ready for a start. It repairs the node's certificate.
// The caller holds the directory's lock.
func (n *Node) Prepare(write func(name string, data []byte) error) error {
	if n.identity == nil {
		return nil
	}
	// The error is ignored, because the file rarely exists and the disk may be read-only.
	_ = os.Remove(filepath.Join(n.cfg.DataDir, membership.RestartFile))
	files, err := Repair(n.cfg, n.now())
	if err != nil {
		return err
	}
	for _, f := range files {
		if err := write(filepath.Base(f.Path), f.Content); err != nil {
			return fmt.Errorf("replace the mesh certificate, which is not valid now: %w", err)
		}
	}
	if len(files) > 0 {
		n.log.Warn().Msg("the mesh certificate was not valid at this time, so the node has issued a new certificate")
	}
	return nil
}
