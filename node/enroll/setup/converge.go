package setup

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"os"
	"slices"
	"time"

	"github.com/meshgw/meshgw/node/enroll"
	"github.com/meshgw/meshgw/node/enroll/membership"
	"github.com/meshgw/meshgw/node/settings"
)

// readMember reads the credentials of a machine that is a member. It fails if the flags ask for a change that
// needs new credentials.
func (m *machine) readMember() (*enroll.Member, settings.Config, error) {
	flags := map[string][]string{"data-dir": {m.dataDir}}
	if name := m.options.Flags["node"]; name != nil {
		flags["node"] = name
	}
	cfg, err := settings.Load(flags, m.options.environ(), m.existingConfig())
	if err != nil {
		return nil, cfg, err
	}
	member, err := enroll.ReadMember(&cfg)
	if err == nil {
		err = member.CheckName()
	}
	if path := last(m.options.Flags["keyring"]); err == nil && path != "" {
		err = checkSharesKey(path, cfg.Gossip.KeyringFile)
	}
	return member, cfg, err
}

func checkSharesKey(given, inUse string) error {
	wanted, err := enroll.ReadKeyring(given)
	if err != nil {
		return err
	}
	keys, err := enroll.ReadKeyring(inUse)
	if err == nil && !slices.ContainsFunc(keys, func(key []byte) bool { return bytes.Equal(key, wanted[0]) }) {
		err = fmt.Errorf(
			"this machine is already a node of a mesh whose gossip key is not the key in %s. Leave out --keyring, and change keys with 'meshgw keys rotate'",
			given,
		)
	}
	return err
}

// converge applies the flags to a machine that is already a member, and starts its node. cfg is its configuration
// so far. unchanged is the note for a machine that needs no change.
func (m *machine) converge(ctx context.Context, cfg settings.Config, unchanged string) (Result, error) {
	recordBefore := m.record.Encode()
	values := maps.Clone(m.options.Flags)
	delete(values, "keyring") // readMember has compared it
	if err := m.apply(values); err != nil {
		return Result{}, err
	}
	if _, err := m.check(); err != nil {
		return Result{}, err
	}
	if err := m.checkSettingsWritable(); err != nil {
		return Result{}, err
	}
	var files []enroll.File
	// A node of release 0.4.0 has no record yet. It writes a complete record at its next start.
	if !bytes.Equal(m.record.Encode(), recordBefore) && (m.hasNewValues || exists(m.inDataDir(membership.File))) {
		files = append(files, m.recordFile())
	}
	newSettings := len(m.settings.edited) > 0 || m.hasNewValues
	var repaired []enroll.File
	needsRestart := false
	if m.isRunning() {
		needsRestart = newSettings || exists(m.inDataDir(membership.RestartFile))
	} else { // a running node renews its certificate itself
		var err error
		if repaired, err = enroll.Repair(&cfg, time.Now()); err != nil {
			return Result{}, err
		}
	}
	// The restart file is written first, so that a repeated command completes an interrupted one.
	if needsRestart {
		files = slices.Insert(files, 0, enroll.File{Path: m.inDataDir(membership.RestartFile)})
	}
	if len(repaired) > 0 {
		m.note("The node's certificate was not valid at this time, and was renewed.")
	} else if !newSettings && !needsRestart {
		m.note("%s", unchanged)
	}
	if err := m.install(append(files, repaired...)); err != nil {
		return Result{}, err
	}
	if newSettings {
		m.note("The node's settings were changed.")
	} else if needsRestart {
		m.note("An earlier command has changed the settings of the running node.")
	}
	if needsRestart {
		if err := m.restart(ctx); err != nil {
			return Result{}, err
		}
	}
	return m.start(ctx)
}

func (m *machine) recordFile() enroll.File {
	return enroll.File{Path: m.inDataDir(membership.File), Content: m.record.Encode()}
}

// existingConfig returns the path of the settings file, or "" if the file does not exist yet.
func (m *machine) existingConfig() string {
	if _, err := os.Stat(m.Config); err != nil {
		return ""
	}
	return m.Config
}
