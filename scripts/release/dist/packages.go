package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/goreleaser/nfpm/v2"
	_ "github.com/goreleaser/nfpm/v2/deb" // registers itself
	_ "github.com/goreleaser/nfpm/v2/rpm" // registers itself
)

// pack writes a deb and an rpm of each program for each processor.
func (r *release) pack(context.Context) error {
	return r.forPlatforms(func(p *program, t target) bool { return p.settings != "" && t.system == "linux" }, r.packFor)
}

func (r *release) packFor(t target, p *program) error {
	values := map[string]string{
		"NAME":        p.name,
		"DESCRIPTION": p.about,
		"ARCH":        t.arch,
		"VERSION":     r.version,
		"BUILD":       r.work(),
		"PROGRAMS":    r.work(t.String()),
	}
	config, err := nfpm.ParseFileWithEnvMapping(p.settings, func(name string) string { return values[name] })
	if err != nil {
		return err
	}
	config.MTime = r.time
	for _, format := range []string{"deb", "rpm"} {
		if err := r.writePackage(&config, format); err != nil {
			return fmt.Errorf("%s: %w", format, err)
		}
	}
	return nil
}

func (r *release) writePackage(config *nfpm.Config, format string) error {
	info, err := config.Get(format)
	if err != nil {
		return err
	}
	info = nfpm.WithDefaults(info)
	for _, script := range []*string{&info.Scripts.PostInstall, &info.Scripts.PreRemove, &info.Scripts.PostRemove} {
		if err := r.nameIn(script, info.Name); err != nil {
			return err
		}
	}
	packager, err := nfpm.Get(format)
	if err != nil {
		return err
	}
	file, err := os.Create(filepath.Join(r.dir, packager.ConventionalFileName(info)))
	if err != nil {
		return err
	}
	return errors.Join(packager.Package(info, file), file.Close())
}

// nameIn replaces a script by a copy that has the name of the package for @NAME@: an rpm does not tell it to its scripts.
func (r *release) nameIn(script *string, name string) error {
	if *script == "" {
		return nil
	}
	text, err := os.ReadFile(*script)
	if err != nil {
		return err
	}
	*script = r.work(name + "-" + filepath.Base(*script))
	return os.WriteFile(*script, bytes.ReplaceAll(text, []byte("@NAME@"), []byte(name)), 0o755)
}
