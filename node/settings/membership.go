package settings

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/meshgw/meshgw/node/enroll/membership"
)

// memberSettingsFile returns the settings file in a member's data directory, or "" if there is none.
func memberSettingsFile(flags map[string][]string, env map[string]string) string {
	dir := env[envPrefix+"DATA_DIR"]
	if given := flags["data-dir"]; len(given) > 0 {
		dir = given[len(given)-1]
	}
	path := filepath.Join(dir, membership.SettingsFile)
	if _, err := os.Stat(path); dir == "" || err != nil || !membership.Exists(dir) {
		return ""
	}
	return path
}

// findDataDir looks for a member's data directory where init and join create it, if no setting names the directory.
func (d *draft) findDataDir(configFile string, environ []string) {
	if d.origin["data-dir"] != "" || configFile == "" {
		return
	}
	candidates := []string{d.DataDir, filepath.Join(filepath.Dir(configFile), "meshgw-data")}
	for _, pair := range environ {
		if dir, ok := strings.CutPrefix(pair, "STATE_DIRECTORY="); ok { // set by systemd
			candidates = append(candidates, dir)
		}
	}
	if i := slices.IndexFunc(candidates, membership.Exists); i >= 0 {
		d.DataDir = candidates[i]
	}
}

// applyMembership fills in what init or join has recorded in the data directory. All other sources override it.
func (d *draft) applyMembership() {
	optedOut := d.origin["mesh-auto"] != "" && !d.MeshTLS.Auto
	if optedOut || d.MeshTLS.Cert != "" || d.MeshTLS.Key != "" {
		return
	}
	record, err := membership.Read(d.DataDir)
	if err != nil {
		d.refuse(d.place("data-dir"), "%w", err)
	}
	if record == nil {
		return
	}
	values := map[string]string{"mesh-auto": "true", "keyring": filepath.Join(d.DataDir, membership.KeyringFile)}
	if len(record.Seeds) > 0 { // the node was set up by join, not by init
		values["join-only"] = "true"
	}
	maps.Copy(values, record.Settings)
	for _, s := range d.settings() {
		if value := values[s.Flag]; value != "" && d.origin[s.Flag] == "" {
			d.put(s, filepath.Join(d.DataDir, membership.File)+": "+s.Flag, []string{value})
		}
	}
	// The recorded seeds grow stale, so the operator's seeds replace them once the node has found the mesh.
	if len(d.Gossip.Join) > 0 && membership.KnowsPeers(d.DataDir, d.Node.Name) {
		return
	}
	for _, seed := range record.Seeds {
		if !slices.Contains(d.Gossip.Join, seed) {
			d.Gossip.Join = append(d.Gossip.Join, seed)
		}
	}
}
