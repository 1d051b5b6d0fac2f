package main

import (
	"io/fs"
	"os"
	"path/filepath"

	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/cmd/meshgw-docker/internal/traefik"
)

// readTraefikFile reads Traefik's dynamic configuration from a file, or from all files below a directory. It returns nil
// if path is empty. It fails only if a file cannot be read; the result has the faults of the content.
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
		if err != nil || entry.IsDir() {
			return err
		}
		if name != root && !traefik.IsConfiguration(name) {
			return nil
		}
		data, err := os.ReadFile(name)
		if err != nil {
			return err
		}
		file.Add(name, data)
		return nil
	})
	return file, err
}

// reloadTraefikFile reads the file again, and keeps the previous content of whatever has become faulty. It logs the
// faults that are not among the known ones, and returns all current faults.
func (s *settings) reloadTraefikFile(log zerolog.Logger, known map[string]bool) map[string]bool {
	faults := map[string]bool{}
	report := func(level zerolog.Level, message string, errs ...error) {
		for _, err := range errs {
			if !known[err.Error()] {
				log.WithLevel(level).Err(err).Msg(message)
			}
			faults[err.Error()] = true
		}
	}
	file, err := readTraefikFile(s.traefikFile)
	switch {
	case err != nil:
		report(zerolog.ErrorLevel, "could not read --traefik-file; its previous content stays in use", err)
	case file != nil:
		file.KeepFrom(s.traefik.File)
		s.traefik.File = file
		const brokenMessage = "could not read --traefik-file; its previous content, if any, stays in use"
		report(zerolog.ErrorLevel, brokenMessage, file.BrokenFiles()...)
		const faultyMessage = "an object in --traefik-file is faulty; its previous content, if any, stays in use unless it controls access"
		report(zerolog.WarnLevel, faultyMessage, file.FaultyObjects()...)
	}
	return faults
}
