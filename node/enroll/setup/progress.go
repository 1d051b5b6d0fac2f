package setup

import (
	"encoding/json"
	"os"
	"time"

	"github.com/meshgw/meshgw/node/enroll"
)

// progressFile lets an interrupted join continue with the keys to which its token and its name are bound.
const progressFile = "join.json"

// keepKeysFor is how long another token continues with the keys of an interrupted join. The mesh reserves the name
// for those keys, but for a shorter time. Older keys are not used again, because they may have been revoked.
const keepKeysFor = 15 * time.Minute

type progress struct {
	Token      string    `json:"token"` // enroll.Token.ID
	Name       string    `json:"name,omitempty"`
	Signing    []byte    `json:"signing_key,omitempty"`
	Decryption []byte    `json:"decryption_key,omitempty"`
	Created    time.Time `json:"created,omitzero"`     // when the keys were generated
	Installing bool      `json:"installing,omitempty"` // the command has begun to replace the machine's data
	Done       bool      `json:"done,omitempty"`
}

// resume returns the progress with which a join begins. It has new keys, unless the join continues an earlier one.
func (p progress) resume(token, name string, now time.Time) (progress, error) {
	isRecent := p.Name == name && now.Sub(p.Created).Abs() < keepKeysFor
	if !p.Done && (p.Token == token || isRecent) {
		p.Token = token
		return p, nil
	}
	id, err := enroll.NewIdentity()
	if err != nil {
		return p, err
	}
	next := progress{Token: token, Name: name, Created: now}
	next.Signing, next.Decryption = id.PEM()
	return next, nil
}

func (m *machine) readProgress() (p progress) {
	if data, err := os.ReadFile(m.inDataDir(progressFile)); err == nil {
		_ = json.Unmarshal(data, &p) // a damaged file is replaced
	}
	return p
}

func (m *machine) saveProgress(p progress) error {
	data, _ := json.Marshal(p) // never fails
	return m.writeData(enroll.File{Path: m.inDataDir(progressFile), Content: data})
}
