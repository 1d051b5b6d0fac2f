//go:build linux

package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/meshgw/meshgw/test/rig"
)

// lastRelease is used in place of a build tag to select the program of the last release.
const lastRelease = "release"

// builds are the programs that all scenarios use.
type builds struct {
	folder string
	paths  map[string]string // by tag
}

// binary returns the path of meshgw with a build tag, or of the last release. It builds each program once.
func (b *builds) binary(tag string) (string, error) {
	if path := b.paths[tag]; path != "" {
		return path, nil
	}
	path := filepath.Join(b.folder, "meshgw-"+tag)
	cmd := exec.Command("go", "build", "-tags", tag, "-o", path, "github.com/meshgw/meshgw/cmd/meshgw")
	if tag == lastRelease {
		source, err := checkOut("scripts/release/releases.txt", b.folder)
		if err != nil {
			return "", fmt.Errorf("last release: %w", err)
		}
		cmd = exec.Command("go", "build", "-o", path, "./cmd/meshgw")
		cmd.Dir = source
	}
	if out, err := cmd.CombinedOutput(); err != nil {
		return "", fmt.Errorf("build: %w\n%s", err, out)
	}
	b.paths[tag] = path
	return path, nil
}

// checkOut puts the source of the last release that file lists into a folder of dir.
func checkOut(file, dir string) (source string, err error) {
	list, err := os.ReadFile(file)
	if err != nil {
		return "", err
	}
	words := strings.Fields(string(list))
	commit := words[len(words)-1]
	archive := filepath.Join(dir, "release.tar")
	source = filepath.Join(dir, "release")
	if err := rig.Run("", "git", "archive", "-o", archive, commit); err != nil {
		return "", fmt.Errorf("%w (a shallow clone lacks it: git fetch --unshallow)", err)
	}
	if err := os.Mkdir(source, 0o755); err != nil {
		return "", err
	}
	return source, rig.Run("", "tar", "-xf", archive, "-C", source)
}
