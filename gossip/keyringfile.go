package gossip

import (
	"encoding/json"
	"os"
	"sync"
	"time"

	"github.com/hashicorp/memberlist"
	"github.com/rs/zerolog"
)

// keyringFile saves the keyring when its keys change. Serf would do that, but empties the file first:
// on a full disk it would stay empty, and the node could not start again.
type keyringFile struct {
	replace func(content []byte) error
	log     zerolog.Logger

	mu       sync.Mutex // guards the rest, and the keys while the file is read
	saved    *[]byte    // identifies the keys that the file has: memberlist makes a new list for each change
	failedAt time.Time
	err      error
}

const saveAgainAfter = time.Second

// keep saves the keys if they have changed. It is called before each packet, so that no member is told
// of a change that is not on disk.
func (f *keyringFile) keep(ring *memberlist.Keyring) error {
	keys := ring.GetKeys()
	f.mu.Lock()
	defer f.mu.Unlock()
	isUnchanged := len(keys) == 0 || f.saved == &keys[0]
	hasJustFailed := f.err != nil && time.Since(f.failedAt) < saveAgainAfter
	if isUnchanged || hasJustFailed {
		return f.err
	}
	content, _ := json.MarshalIndent(keys, "", "  ") // never fails
	failedBefore := f.err != nil
	if f.err = f.replace(append(content, '\n')); f.err != nil {
		f.failedAt = time.Now()
		if !failedBefore {
			f.log.Error().Err(f.err).Msg("gossip keys not saved: after a restart this node could not come back")
		}
		return f.err
	}
	f.saved = &keys[0]
	return nil
}

// read calls change, which gives the ring the keys of the file.
func (f *keyringFile) read(ring *memberlist.Keyring, change func() error) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	err := change()
	if err == nil {
		f.saved = &ring.GetKeys()[0]
		f.err = nil
	}
	return err
}

// SaveKeys saves the gossip keys if they have changed and that has failed before.
func (m *Mesh) SaveKeys() error {
	if ring := m.keyring(); ring != nil {
		return m.keyringFile.keep(ring)
	}
	return nil
}

func (c *Config) replaceKeyring(content []byte) error {
	if c.ReplaceFile != nil {
		return c.ReplaceFile(c.KeyringFile, content)
	}
	return os.WriteFile(c.KeyringFile, content, 0o600)
}
