// Package membership reads the record that says which mesh a data directory belongs to. The commands init and
// join write the record. The node's settings take their defaults from it, so a node stays in its mesh when its
// settings file is replaced.
package membership

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/meshgw/meshgw/internal/pemfile"
)

// Files in the data directory of a member.
const (
	File        = "membership.json"
	KeyringFile = "keyring.json"
	// SettingsFile is read if no other settings file is named. It is where init and join write in a container.
	SettingsFile = "meshgw.yaml"
	// RestartFile exists while a node runs with settings that init or join has changed since. A start removes it.
	RestartFile = "restart-pending"
)

// Record is the content of File.
type Record struct {
	Settings map[string]string `json:"settings"`        // by flag name; only those for which Remembers is true
	Seeds    []string          `json:"seeds,omitempty"` // the nodes that the inviting node named
}

// Remembers reports whether a record keeps the setting with this flag. It keeps who the node is and where its
// peers reach it. It keeps no setting that widens trust, so that deleting such a setting takes effect.
func Remembers(flag string) bool {
	remembered := []string{"node", "region", "zone", "advertise", "bind", "mesh", "profile", "mesh-cert-lifetime"}
	return slices.Contains(remembered, flag)
}

// Encode returns the content of File.
func (r *Record) Encode() []byte {
	data, _ := json.MarshalIndent(r, "", "  ") // never fails
	return append(data, '\n')
}

// Exists reports whether init or join has completed in a data directory that this process can read.
func Exists(dir string) bool {
	has := func(name string) bool {
		_, err := os.Stat(filepath.Join(dir, name))
		return err == nil
	}
	return has("mesh-cert.pem") && has("mesh-hpke-key.pem")
}

// Read returns the record of a data directory, or nil if the directory does not belong to a mesh. Release 0.4.0
// wrote no record, so the name is then taken from the node's certificate.
func Read(dir string) (*Record, error) {
	if !Exists(dir) {
		return nil, nil
	}
	r := &Record{}
	path := filepath.Join(dir, File)
	data, err := os.ReadFile(path)
	if err == nil {
		err = json.Unmarshal(data, r)
	}
	if err != nil && !os.IsNotExist(err) {
		return nil, fmt.Errorf("read %s: %w", path, err)
	}
	if r.Settings == nil {
		r.Settings = map[string]string{}
		if own, err := pemfile.Certificates(filepath.Join(dir, "mesh-cert.pem"), os.ReadFile); err == nil {
			r.Settings["node"] = own[0].Subject.CommonName
		}
	}
	return r, nil
}

// KnowsPeers reports whether the node with this name has met other nodes in an earlier run.
func KnowsPeers(dir, node string) bool {
	type peer struct{ Name string }
	var peers []peer
	data, err := os.ReadFile(filepath.Join(dir, "peers.json"))
	if err != nil || json.Unmarshal(data, &peers) != nil {
		return false
	}
	return slices.ContainsFunc(peers, func(p peer) bool { return p.Name != node })
}
