package main

import (
	"archive/tar"
	"compress/gzip"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// A member is a file or directory of an archive: its name there, and where it is now.
type member struct{ name, source string }

// archive writes a tar.gz of each program for each platform.
func (r *release) archive(context.Context) error {
	return r.forPlatforms(func(p *program, _ target) bool { return p.archive != nil }, r.archiveFor)
}

func (r *release) archiveFor(t target, p *program) error {
	members := slices.Clone(p.archive)
	for _, name := range p.commands() {
		members = append(members, member{name, r.work(t.String(), name)})
	}
	if t.system == "linux" {
		for _, name := range p.units {
			members = append(members, member{"systemd/" + name, "deploy/systemd/" + name})
		}
	}
	name := p.name + "_" + r.version + "_" + t.String()
	for i := range members {
		members[i].name = path.Join(name, members[i].name)
	}
	return writeTarGz(filepath.Join(r.dir, name+".tar.gz"), members, r.time)
}

func writeTarGz(path string, members []member, modified time.Time) error {
	file, err := os.Create(path)
	if err != nil {
		return err
	}
	compressed := gzip.NewWriter(file)
	return errors.Join(writeTar(compressed, members, modified), compressed.Close(), file.Close())
}

// writeTar writes a tar that depends only on the files' names, modes and content.
func writeTar(w io.Writer, members []member, modified time.Time) error {
	archive := tar.NewWriter(w)
	for _, m := range members {
		err := filepath.WalkDir(m.source, func(file string, entry fs.DirEntry, err error) error {
			if err != nil || entry.IsDir() {
				return err
			}
			// "." keeps the name relative.
			return addFile(archive, path.Join(".", m.name, strings.TrimPrefix(file, m.source)), file, modified)
		})
		if err != nil {
			return err
		}
	}
	return archive.Close()
}

func addFile(archive *tar.Writer, name, source string, modified time.Time) error {
	file, err := os.Open(source)
	if err != nil {
		return err
	}
	defer func() { _ = file.Close() }() // the file is only read
	info, err := file.Stat()
	if err != nil {
		return err
	}
	mode := int64(0o644)
	if info.Mode()&0o100 != 0 {
		mode = 0o755
	}
	header := &tar.Header{Name: name, Mode: mode, Size: info.Size(), ModTime: modified}
	if err := archive.WriteHeader(header); err != nil {
		return err
	}
	_, err = io.Copy(archive, file)
	return err
}

// sum writes SHA256SUMS, which sha256sum -c checks.
func (r *release) sum(context.Context) error {
	entries, err := os.ReadDir(r.dir)
	if err != nil {
		return err
	}
	var sums strings.Builder
	for _, entry := range entries {
		if entry.IsDir() {
			continue
		}
		data, err := os.ReadFile(filepath.Join(r.dir, entry.Name()))
		if err != nil {
			return err
		}
		fmt.Fprintf(&sums, "%x  %s\n", sha256.Sum256(data), entry.Name())
	}
	return os.WriteFile(filepath.Join(r.dir, "SHA256SUMS"), []byte(sums.String()), 0o644)
}
