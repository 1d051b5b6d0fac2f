package main

import (
	"archive/tar"
	"bytes"
	"context"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/layout"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"golang.org/x/crypto/x509roots/fallback/bundle"
)

// registry is where the release workflow publishes the images. An image that is loaded from its
// archive has the same name, so the chart finds it.
const registry = "ghcr.io/meshgw"

const imageUser = 65532 // by number, since the image has no list of users

// images writes the container images.
func (r *release) images(context.Context) error {
	for _, p := range r.programs() {
		if p.image == nil {
			continue
		}
		if err := r.image(&p); err != nil {
			return fmt.Errorf("%s: %w", p.name, err)
		}
	}
	return nil
}

// image writes one image for all processors as an archive of an OCI layout, which containerd and skopeo read.
// The archive also has the manifest.json that Docker's classic image store needs.
func (r *release) image(p *program) error {
	index := v1.ImageIndex(empty.Index)
	name := registry + "/" + p.name + ":" + r.version
	var forDocker tarball.Manifest
	for _, t := range r.platforms {
		if t.system != "linux" {
			continue
		}
		image, err := r.imageFor(t, p)
		if err != nil {
			return fmt.Errorf("for %s: %w", t, err)
		}
		tags := []string{name + "-" + t.arch}
		if len(forDocker) == 0 { // in Docker's classic store, a name refers to the image for one processor
			tags = append(tags, name)
		}
		entry, err := dockerEntry(image, tags)
		if err != nil {
			return err
		}
		forDocker = append(forDocker, entry)
		index = mutate.AppendManifests(index, mutate.IndexAddendum{
			Add:        image,
			Descriptor: v1.Descriptor{Platform: &v1.Platform{OS: t.system, Architecture: t.arch}},
		})
	}
	named := mutate.AppendManifests(empty.Index, mutate.IndexAddendum{
		Add: index,
		Descriptor: v1.Descriptor{Annotations: map[string]string{
			"io.containerd.image.name":          name,
			"org.opencontainers.image.ref.name": r.version,
		}},
	})
	directory := r.work("image", p.name)
	if _, err := layout.Write(directory, named); err != nil {
		return err
	}
	manifest, _ := json.Marshal(forDocker) // never fails
	if err := os.WriteFile(filepath.Join(directory, "manifest.json"), manifest, 0o644); err != nil {
		return err
	}
	file, err := os.Create(filepath.Join(r.dir, p.name+"_"+r.version+"_image.tar"))
	if err != nil {
		return err
	}
	return errors.Join(writeTar(file, []member{{"", directory}}, r.time), file.Close())
}

// dockerEntry describes an image in manifest.json, by the paths of its blobs in the OCI layout.
func dockerEntry(image v1.Image, tags []string) (tarball.Descriptor, error) {
	manifest, err := image.Manifest()
	if err != nil {
		return tarball.Descriptor{}, err
	}
	blob := func(d v1.Descriptor) string { return "blobs/" + d.Digest.Algorithm + "/" + d.Digest.Hex }
	entry := tarball.Descriptor{Config: blob(manifest.Config), RepoTags: tags}
	for _, layer := range manifest.Layers {
		entry.Layers = append(entry.Layers, blob(layer))
	}
	return entry, nil
}

// imageFor returns the image for one processor.
func (r *release) imageFor(t target, p *program) (v1.Image, error) {
	files, err := r.imageFiles(t, p)
	if err != nil {
		return nil, err
	}
	layer, err := tarball.LayerFromOpener(func() (io.ReadCloser, error) {
		return io.NopCloser(bytes.NewReader(files)), nil
	})
	if err != nil {
		return nil, err
	}
	image, err := mutate.AppendLayers(empty.Image, layer)
	if err != nil {
		return nil, err
	}
	config, err := image.ConfigFile()
	if err != nil {
		return nil, err
	}
	config = config.DeepCopy()
	config.OS = t.system
	config.Architecture = t.arch
	config.Created = v1.Time{Time: r.time}
	config.Config = *p.image
	config.Config.User = fmt.Sprintf("%d:%[1]d", imageUser)
	config.Config.Entrypoint = []string{"/usr/local/bin/" + p.name}
	config.Config.Labels = map[string]string{
		"org.opencontainers.image.title":    p.name,
		"org.opencontainers.image.version":  r.version,
		"org.opencontainers.image.revision": r.commit,
		"org.opencontainers.image.licenses": "Apache-2.0",
		"org.opencontainers.image.source":   "https://github.com/meshgw/meshgw",
	}
	return mutate.ConfigFile(image, config)
}

// imageFiles returns a tar of the programs of p, a data directory that the image's user
// may write to, and the certificates of public authorities.
func (r *release) imageFiles(t target, p *program) ([]byte, error) {
	certificates := r.work("ca-certificates.crt")
	if err := writeCertificates(certificates); err != nil {
		return nil, err
	}
	var files bytes.Buffer
	data := tar.NewWriter(&files)
	header := &tar.Header{
		Typeflag: tar.TypeDir,
		Name:     "data/",
		Mode:     0o700,
		Uid:      imageUser,
		Gid:      imageUser,
		ModTime:  r.time,
	}
	if err := data.WriteHeader(header); err != nil {
		return nil, err
	}
	if err := data.Flush(); err != nil { // the other files follow, and the end with them
		return nil, err
	}
	members := []member{{"etc/ssl/certs/ca-certificates.crt", certificates}}
	for _, name := range slices.Backward(p.commands()) {
		members = append(members, member{"usr/local/bin/" + name, r.work(t.String(), name)})
	}
	err := writeTar(&files, append(members, member{"usr/share/doc/meshgw/LICENSE", "LICENSE"}), r.time)
	return files.Bytes(), err
}

// writeCertificates writes the authorities that Go's own fallback list trusts.
func writeCertificates(path string) error {
	var all bytes.Buffer
	for root := range bundle.Roots() {
		if err := pem.Encode(&all, &pem.Block{Type: "CERTIFICATE", Bytes: root.Certificate}); err != nil {
			return err
		}
	}
	return os.WriteFile(path, all.Bytes(), 0o644)
}
