// Package setup prepares a machine for the commands init and join. It writes the credentials, the membership
// record and the settings file, and starts the node through systemd. Both commands can be repeated (converge.go).
package setup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"time"

	"github.com/meshgw/meshgw/internal/loop"
	"github.com/meshgw/meshgw/internal/pemfile"
	"github.com/meshgw/meshgw/internal/state/meshrecord"
	"github.com/meshgw/meshgw/node/enroll"
	"github.com/meshgw/meshgw/node/enroll/membership"
	"github.com/meshgw/meshgw/node/settings"
)

// Options are the choices of the user.
type Options struct {
	Config  string              // the settings file; if empty, the file of the systemd unit, or meshgw.yaml
	Flags   map[string][]string // node settings to write, by flag name
	Environ []string            // the environment, as os.Environ returns it; it is validated, but not written
	NoStart bool
	Force   bool // join even if the machine belongs to a mesh

	Wait time.Duration // how long join tries again while the inviting node is down or the name is in use
	// Waiting, if not nil, is called with the reason when join begins to wait.
	Waiting func(error)
}

const (
	retryPause     = 2 * time.Second
	externalCAFile = "external-ca.pem"
)

// Result says what was done.
type Result struct {
	Config       string
	Node, Region string
	Notes        []string // sentences about changes that the user may not expect
	HasService   bool     // systemd has a unit that runs a node with Config
	Started      bool
	Queued       bool // systemd is booting, and starts the node later
}

// Init makes this machine the first node of a mesh. On a machine that is already a member, it applies the flags.
func Init(ctx context.Context, o Options) (Result, error) {
	m, release, err := acquire(ctx, o)
	if err != nil {
		return Result{}, err
	}
	defer release()
	switch {
	case m.settings.get("mesh-cert") != "":
		return Result{}, fmt.Errorf(
			"%s already has a mesh certificate from another CA: run init on a new machine",
			m.Config,
		)
	case m.isMember:
		_, cfg, err := m.readMember()
		if err != nil {
			return Result{}, err
		}
		return m.converge(ctx, cfg, "This machine is already a node of a mesh, so nothing was changed.")
	case exists(m.inDataDir(enroll.StateFile)) && exists(m.inDataDir("identity.json")): // an interrupted init leaves no identity
		return Result{}, fmt.Errorf(
			"%s has only a part of the keys of a node in a mesh. Join that mesh again with 'meshgw join --force TOKEN'. "+
				"To create a new mesh instead, empty the directory",
			m.dataDir,
		)
	}
	return m.found(ctx)
}

// found creates the credentials of a new mesh.
func (m *machine) found(ctx context.Context) (_ Result, err error) {
	var keys [][]byte
	if path := cmp.Or(last(m.options.Flags["keyring"]), m.oldKeyring()); path != "" {
		if keys, err = enroll.ReadKeyring(path); err != nil {
			return Result{}, err
		}
		m.note("The node uses the gossip key from %s.", path)
	}
	cfg, err := m.configure(nil)
	if err == nil {
		err = m.checkNoSplit(&cfg, keys != nil)
	}
	if err != nil {
		return Result{}, err
	}
	id, err := enroll.NewIdentity()
	if err != nil {
		return Result{}, err
	}
	grant, err := enroll.Found(cfg.Node.Name, id, keys, time.Now())
	if err != nil {
		return Result{}, err
	}
	files, err := grant.Files(&cfg, id, time.Now())
	if err == nil {
		err = m.checkWritable()
	}
	if err == nil {
		err = m.stop(ctx)
	}
	if err == nil {
		err = m.install(append([]enroll.File{m.recordFile()}, files...))
	}
	if err != nil {
		return Result{}, err
	}
	return m.start(ctx)
}

// checkNoSplit refuses to give a certificate to a member of a mesh whose other nodes could then no longer reach it.
func (m *machine) checkNoSplit(cfg *settings.Config, keepsKey bool) error {
	wasInterrupted := exists(cfg.MeshTLS.Key) // the keyring is then from an earlier init
	// Only "backup restore" writes a record before the first start. The seeds are then those of the lost mesh.
	isRestored := exists(m.inDataDir(meshrecord.File)) && !exists(m.inDataDir("identity.json"))
	joinsPeers := keepsKey && !wasInterrupted && !isRestored && len(cfg.Gossip.Join) > 0
	hasMesh := membership.KnowsPeers(m.dataDir, cfg.Node.Name) || joinsPeers
	staysReachable := keepsKey && (cfg.MeshTLS.ExternalCA != "" || cfg.Gossip.Streams == "prefer")
	if !hasMesh || staysReachable {
		return nil
	}
	return fmt.Errorf(
		"this node belongs to a mesh without mesh certificates, and init would cut it off from the other nodes, so nothing was changed. "+
			"To convert a mesh that has a keyring, add 'mesh_tls: {streams: prefer}' to %s and run init again. Then run 'meshgw join --force TOKEN' on each "+
			"other machine. To create a new mesh instead, empty %s and remove gossip.join from the settings",
		m.Config,
		m.dataDir,
	)
}

// Join makes this machine a node of the mesh that issued the token. It can be repeated after any failure.
func Join(ctx context.Context, token enroll.Token, o Options) (Result, error) {
	m, release, err := acquire(ctx, o)
	if err != nil {
		return Result{}, err
	}
	defer release()
	p := m.readProgress()
	repeated := p.Token == token.ID()
	hasJoined := repeated && p.Done
	switch {
	case repeated && p.Installing: // an interrupted join continues
	case m.isMember && (hasJoined || !o.Force):
		cfg, err := m.checkMember(ctx, token)
		if err == nil {
			return m.converge(ctx, cfg, "This machine has already joined the mesh, so nothing was changed.")
		}
		if !o.Force && !m.hasExpired() {
			return Result{}, err
		}
	case !p.Installing && !hasJoined && !o.Force && m.oldKeyring() != "":
		return Result{}, fmt.Errorf(
			"this machine already belongs to a mesh, because it has the keyring %s. To replace its credentials and its data, add --force",
			m.oldKeyring(),
		)
	}
	return m.join(ctx, token, p)
}

// checkMember returns the configuration of a member, if it belongs to the mesh that issued the token.
func (m *machine) checkMember(ctx context.Context, token enroll.Token) (settings.Config, error) {
	member, cfg, err := m.readMember()
	if err != nil {
		return cfg, err
	}
	return cfg, m.retry(ctx, func() error { return member.Check(ctx, token) })
}

// retry repeats a call to the inviting node for up to Options.Wait, while its failure may end by itself.
func (m *machine) retry(ctx context.Context, call func() error) error {
	deadline := time.Now().Add(m.options.Wait)
	for attempt := 0; ; attempt++ {
		err := call()
		if !enroll.IsTemporary(err) || !time.Now().Before(deadline) {
			return err
		}
		if attempt == 0 && m.options.Waiting != nil {
			m.options.Waiting(err)
		}
		if !loop.Pause(ctx, min(retryPause, time.Until(deadline))) {
			return err
		}
	}
}

// join redeems a token, and replaces the machine's credentials.
func (m *machine) join(ctx context.Context, token enroll.Token, p progress) (Result, error) {
	cfg, err := m.configure(nil) // finds mistakes before the token is used
	if err != nil {
		return Result{}, err
	}
	if err := m.checkWritable(); err != nil {
		return Result{}, err
	}
	isHalfInstalled := p.Installing && (!m.isMember || p.Token == token.ID())
	if p, err = p.resume(token.ID(), cfg.Node.Name, time.Now()); err != nil {
		return Result{}, err
	}
	p.Installing = isHalfInstalled
	id, err := enroll.ParseIdentity(p.Signing, p.Decryption)
	if err == nil {
		err = m.saveProgress(p)
	}
	if err != nil {
		return Result{}, err
	}
	var grant *enroll.Grant
	err = m.retry(ctx, func() (err error) {
		grant, err = enroll.Redeem(ctx, enroll.DialTCP, token, cfg.Node.Name, id)
		return err
	})
	if err != nil {
		return Result{}, err
	}
	if err := m.accept(ctx, grant, id, p); err != nil {
		return Result{}, fmt.Errorf("%w\nCorrect this and run the same command again", err)
	}
	if err := m.saveProgress(progress{Token: token.ID(), Done: true}); err != nil {
		return Result{}, err
	}
	return m.start(ctx)
}

// accept replaces the machine's data with the credentials of a grant.
func (m *machine) accept(ctx context.Context, g *enroll.Grant, id *enroll.Identity, p progress) error {
	fromMesh := map[string][]string{}
	for _, flag := range []string{"region", "profile", "mesh-streams", "mesh-cert-lifetime"} {
		isDefault := flag == "mesh-streams" && g.Defaults[flag] == "require"
		if value := g.Defaults[flag]; value != "" && m.value(flag) == "" && !isDefault {
			fromMesh[flag] = []string{value}
		}
	}
	if g.Region != "" {
		fromMesh["region"] = []string{g.Region}
	}
	var files []enroll.File
	if len(g.ExternalCA) > 0 {
		files = append(files, enroll.File{Path: m.inDataDir(externalCAFile), Content: g.ExternalCA})
		fromMesh["mesh-ca"] = []string{files[0].Path}
	}
	cfg, err := m.configure(fromMesh)
	if err != nil {
		return err
	}
	credentials, err := g.Files(&cfg, id, time.Now())
	if err != nil {
		return err
	}
	if err := m.stop(ctx); err != nil {
		return err
	}
	p.Installing = true
	if err := m.saveProgress(p); err != nil {
		return err
	}
	if err := m.setDataAside(); err != nil {
		return err
	}
	m.record.Seeds = g.Seeds
	files = append(files, m.recordFile())
	return m.install(append(files, credentials...))
}

// configure prepares the settings for new credentials, and returns the configuration that the node will have. The
// user's flags override the values from the mesh.
func (m *machine) configure(fromMesh map[string][]string) (settings.Config, error) {
	values := map[string][]string{}
	maps.Copy(values, fromMesh)
	maps.Copy(values, m.options.Flags)
	delete(values, "keyring") // the keyring's keys are copied into the data directory
	if m.keyring != "" {
		values["keyring"] = []string{m.inDataDir(keyringFile)}
	}
	if m.settings.get("mesh-auto") != "" {
		values["mesh-auto"] = []string{"true"}
	}
	dataDir := m.settings.get("data-dir")
	if dataDir == "" || (m.HasService && absolute(dataDir) != dataDir) {
		values["data-dir"] = []string{m.dataDir}
	}
	if path := m.settings.get("mesh-ca"); path != "" && absolute(path) == m.inDataDir("mesh-ca.pem") {
		m.settings.remove("mesh-ca") // join moves the file aside
	}
	if err := m.apply(values); err != nil {
		return settings.Config{}, err
	}
	m.settings.remove("mesh-cert")
	m.settings.remove("mesh-key")
	for _, flag := range []string{"routes", "upstream"} { // each node would overwrite the mesh's routes with its own routes
		if key := m.settings.remove(flag); key != "" {
			m.note(
				"The setting %s was removed, because the nodes of a mesh share their routes. Change routes with 'meshgw routes apply'.",
				key,
			)
		}
	}
	cfg, err := m.check()
	m.record.Settings["node"] = cfg.Node.Name // the certificate is for this name, even if the host is renamed
	return cfg, err
}

// value returns the value of a setting in the settings file, or else in the membership record.
func (m *machine) value(flag string) string {
	return cmp.Or(m.settings.get(flag), m.record.Settings[flag])
}

// apply changes settings in memory. A setting that the membership record keeps is written to an existing settings
// file only if that file has another value. A file that comes from a template therefore stays as it is.
func (m *machine) apply(values map[string][]string) error {
	for _, s := range settings.Settings() { // in a fixed order
		given := values[s.Flag]
		switch {
		case given == nil, s.Flag == "data-dir" && m.leavesDataDirToEnvironment():
			continue
		case s.Flag == "data-dir":
			given = []string{m.dataDir}
		case s.Flag == "mesh-ca":
			given = []string{absolute(last(given))}
			if err := m.checkExternalCA(given[0]); err != nil {
				return fmt.Errorf("--mesh-ca: %w", err)
			}
		case membership.Remembers(s.Flag):
			m.hasNewValues = m.hasNewValues || m.value(s.Flag) != last(given)
			m.record.Settings[s.Flag] = last(given)
			if m.settings.get(s.Flag) == "" && m.existingConfig() != "" {
				continue
			}
		}
		m.settings.set(s, given)
	}
	for _, flag := range []string{"region", "zone", "profile", "mesh-cert-lifetime"} { // a later version of the file may lack them
		if value := m.settings.get(flag); value != "" {
			m.record.Settings[flag] = value
		}
	}
	return nil
}

func (m *machine) checkExternalCA(path string) error {
	switch path {
	case m.inDataDir(externalCAFile): // join writes it later
		return nil
	case m.inDataDir("mesh-ca.pem"):
		return fmt.Errorf("the automatic CA is stored in %s, so move your file to another place", path)
	}
	_, err := pemfile.Certificates(path, os.ReadFile)
	return err
}

// check returns the configuration that the node will have with the edited settings and the membership record.
func (m *machine) check() (settings.Config, error) {
	flags := map[string][]string{"data-dir": {m.dataDir}, "mesh-auto": {"true"}}
	for flag, value := range m.record.Settings {
		if value != "" && m.settings.get(flag) == "" {
			flags[flag] = []string{value}
		}
	}
	cfg, err := m.settings.load(flags, m.options.environ(), m.dataDir)
	m.Node = cfg.Node.Name
	m.Region = cfg.Node.Region
	cfg.Gossip.KeyringFile = m.inDataDir(keyringFile)
	return cfg, err
}

// oldKeyring returns the path of the keyring that the machine has had so far, or "".
func (m *machine) oldKeyring() string {
	for _, path := range []string{m.keyring, m.inDataDir(keyringFile)} {
		if exists(path) {
			return path
		}
	}
	return ""
}

// hasExpired reports whether the certificate of a member has expired.
func (m *machine) hasExpired() bool {
	all, err := pemfile.Certificates(m.inDataDir("mesh-cert.pem"), os.ReadFile)
	return err == nil && time.Now().After(all[0].NotAfter)
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return !errors.Is(err, fs.ErrNotExist)
}

func absolute(path string) string {
	if abs, err := filepath.Abs(path); err == nil {
		return abs
	}
	return path
}

func last(values []string) string {
	if len(values) == 0 {
		return ""
	}
	return values[len(values)-1]
}
