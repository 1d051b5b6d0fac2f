package main

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/cmd/meshgw-docker/internal/traefik"
)

// readTraefikFile reads Traefik's dynamic configuration from a file, or from all files below a directory. It returns nil
// if path is empty.
func readTraefikFile(path string) (*traefik.File, error) {
	if path == "" {
		return nil, nil //nolint:nilnil // the flag is optional
	}
	root, err := filepath.EvalSymlinks(path)
	if err != nil {
		return nil, err
	}
	file := traefik.NewFile()
	err = filepath.WalkDir(root, func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() || (name != root && !traefik.IsConfiguration(name)) {
			return err
		}
		data, err := os.ReadFile(name)
		if err != nil {
			return err
		}
		if err := file.Add(name, data); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		return nil
	})
	return file, err
}

// reloadTraefikFile reads the file again, and keeps the previous content if that fails. It returns the failure, which it
// logs unless it equals the previous failure.
func (s *settings) reloadTraefikFile(log zerolog.Logger, previous string) (failure string) {
	file, err := readTraefikFile(s.traefikFile)
	if err == nil {
		s.traefik.File = file
		return ""
	}
	if err.Error() != previous {
		log.Error().Err(err).Msg("could not read --traefik-file; its previous content stays in use")
	}
	return err.Error()
}
