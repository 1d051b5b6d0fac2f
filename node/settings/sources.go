package settings

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"reflect"
	"slices"
)

// Sources are where a node takes its settings from. Flags and environment stay the same while it runs;
// the file may change. The methods must not be called at the same time.
type Sources struct {
	Flags   map[string][]string // values by flag name, as given
	Environ []string            // in the format of os.Environ
	File    string              // empty = named by MESHGW_CONFIG, or none

	inUse map[string][]string // what the file had for the settings that the node uses, by key
}

// Change has the keys of settings that differ from those in use, in alphabetical order.
type Change struct {
	// Taken has the settings that a running node can use at once. See Setting.Live.
	Taken []string
	// Waiting has the settings that need a restart.
	Waiting []string
}

// Load returns the settings for a node that starts. See the function Load.
func (s *Sources) Load() (Config, error) {
	d, err := load(s.Flags, s.Environ, s.File)
	s.inUse = d.given
	return d.Config, err
}

// Reload returns the settings that the node would start with now, and how they differ from those in use.
// The node has to use all that are Taken. After an error nothing has changed, and neither after a pipe, such
// as that of --config <(sops -d FILE), which can be read only once.
func (s *Sources) Reload() (Config, Change, error) {
	path := cmp.Or(s.File, environment(s.Environ)[envPrefix+"CONFIG"])
	if info, err := os.Stat(path); err == nil && !info.Mode().IsRegular() {
		return Config{}, Change{}, nil
	}
	d, err := load(s.Flags, s.Environ, s.File)
	if err != nil {
		return Config{}, Change{}, err
	}
	if len(d.given) == 0 && len(s.inUse) > 0 { // an editor on a full disk leaves such a file
		err := fmt.Errorf("%s: the file has no settings any more, only a restart would use the defaults", path)
		return Config{}, Change{}, &settingsError{kind: ErrSettings, all: err}
	}
	var change Change
	all := map[string][]string{}
	maps.Copy(all, s.inUse)
	maps.Copy(all, d.given)
	for _, key := range slices.Sorted(maps.Keys(all)) {
		setting := s.setting(key)
		switch {
		case s.overrides(setting) || sameValue(key, s.inUse[key], d.given[key]):
		case setting.Live:
			change.Taken = append(change.Taken, key)
			s.inUse[key] = d.given[key]
		default:
			change.Waiting = append(change.Waiting, key)
		}
	}
	return d.Config, change, nil
}

// setting returns the setting of a key, for a list of certificates that of their files.
func (s *Sources) setting(key string) Setting {
	if key == certificateList {
		key += "[0].cert"
	}
	_, setting := new(draft).lookUp(key)
	return setting
}

// overrides reports whether a flag or variable is used instead of the value in the file.
func (s *Sources) overrides(setting Setting) bool {
	_, flag := s.Flags[setting.Flag]
	return setting.Flag != "" && (flag || environment(s.Environ)[setting.Env()] != "")
}

// sameValue reports whether two values of a key mean the same, such as 60s and 1m, or none and the
// default.
func sameValue(key string, a, b []string) bool {
	if slices.Equal(a, b) {
		return true
	}
	if key == moreKey || key == certificateList {
		return false
	}
	return reflect.DeepEqual(meaning(key, a), meaning(key, b))
}

// meaning returns settings of which only that of key is set: to values, or without any to its default.
func meaning(key string, values []string) Config {
	var d draft
	_, s := d.lookUp(key)
	if len(values) == 0 && s.Default != "" {
		values = s.split(s.Default)
	}
	if len(values) > 0 {
		_ = s.set(values) // Load has reported errors
	}
	return d.Config
}
