package traefik

import (
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
)

// fileSuffix ends the references to objects of Traefik's file provider.
const fileSuffix = "@file"

// section is the path of a kind of object in the file.
type section string

const (
	middlewareSection section = "http.middlewares"
	transportSection  section = "http.serversTransports"
	tlsSection        section = "tls.options"
)

var sections = []section{middlewareSection, transportSection, tlsSection}

// defaultTLS names the TLS options that apply to all routers which name no others.
var defaultTLS = objectID{tlsSection, "default" + fileSuffix}

// File has the objects of Traefik's dynamic configuration that labels can refer to, in the form of labels. A fault
// affects only the routers that use the faulty object, or an object of the broken file.
type File struct {
	objects map[objectID]object
	broken  map[string]error // why each of these files cannot be decoded
	stale   []error          // the faults of the objects that keep their previous content

	hidesClientAuth map[string]bool // the broken files whose default TLS options may require client certificates
}

type objectID struct {
	section   section
	reference string // in lower case, with fileSuffix
}

type object struct {
	options options
	file    string
	err     error // why it cannot be used

	mayAskForCertificates bool // the object is faulty, and may be TLS options with clientAuth
}

// NewFile returns an empty File.
func NewFile() *File {
	return &File{objects: map[objectID]object{}, broken: map[string]error{}, hidesClientAuth: map[string]bool{}}
}

// IsConfiguration reports whether Traefik reads a file of this name in its directory.
func IsConfiguration(name string) bool {
	return slices.Contains([]string{".yml", ".yaml", ".toml"}, strings.ToLower(filepath.Ext(name)))
}

// Add adds the objects of a file. The file is in TOML if its name ends in .toml, and otherwise in YAML.
func (f *File) Add(name string, data []byte) {
	d, err := decodeFile(name, data)
	if err != nil {
		f.broken[name] = fmt.Errorf("%s: %w", name, err)
		// Removing the zero bytes also finds the word in a UTF-16 file.
		f.hidesClientAuth[name] = mentionsClientAuth(strings.ReplaceAll(string(data), "\x00", ""))
		return
	}
	for _, s := range sections {
		objects := asMapping(d.section(s))
		for _, key := range slices.Sorted(maps.Keys(objects)) {
			value := objects[key]
			o := object{options: options{}, file: name, err: d.flawIn(value)}
			o.options.addTree("", value)
			o.mayAskForCertificates = mentionsClientAuth(fmt.Sprint(value)) || (o.err != nil && asMapping(value) == nil)
			f.addObject(objectID{s, strings.ToLower(key) + fileSuffix}, o)
		}
	}
}

func (f *File) addObject(id objectID, o object) {
	if other, ok := f.objects[id]; ok {
		o.mayAskForCertificates = o.mayAskForCertificates || other.mayAskForCertificates
		if other.err != nil || !maps.Equal(other.options, o.options) {
			o.err = fmt.Errorf("it is defined differently in %s", other.file)
		}
	}
	if o.err != nil {
		o.err = fmt.Errorf("%s: %s.%s: %w", o.file, id.section, strings.TrimSuffix(id.reference, fileSuffix), o.err)
	}
	f.objects[id] = o
}

func mentionsClientAuth(text string) bool {
	return strings.Contains(strings.ToLower(text), "clientauth")
}

// asksForCertificates reports whether TLS options ask for client certificates.
func asksForCertificates(tls options) bool {
	auth := maps.Clone(tls).takeBelow("clientauth")
	return len(auth) > 0 && !strings.EqualFold(auth["clientauthtype"], "NoClientCert")
}

// isGuard reports whether the object decides who gets in. A chain may contain such a middleware.
func (o object) isGuard() bool {
	guards := []string{"basicauth", "digestauth", "forwardauth", "ipallowlist", "ipwhitelist", "chain", "clientauth"}
	for key := range o.options {
		if kind, _, _ := strings.Cut(key, "."); slices.Contains(guards, kind) {
			return true
		}
	}
	return false
}

// KeepFrom keeps the previous content of the objects that have become faulty, and of the files that have become broken.
// A faulty guard is not kept, because the edit may have taken access away.
func (f *File) KeepFrom(previous *File) {
	for id, old := range previous.objects {
		o, ok := f.objects[id]
		switch {
		case ok && o.err != nil && old.err == nil && !o.isGuard() && !old.isGuard():
			f.stale = append(f.stale, o.err)
			f.objects[id] = old
		case !ok && f.broken[old.file] != nil:
			f.objects[id] = old
		}
	}
	if previous.mayHideClientAuth() || asksForCertificates(previous.objects[defaultTLS].options) {
		return // the options may have moved into a broken file
	}
	for name := range f.broken {
		f.hidesClientAuth[name] = f.hidesClientAuth[name] && previous.hidesClientAuth[name]
	}
}

// BrokenFiles returns why files cannot be decoded, in the order of their names.
func (f *File) BrokenFiles() (faults []error) {
	for _, name := range slices.Sorted(maps.Keys(f.broken)) {
		faults = append(faults, f.broken[name])
	}
	return faults
}

// FaultyObjects returns the sorted faults of single objects, whether or not a router uses them.
func (f *File) FaultyObjects() []error {
	faults := slices.Clone(f.stale)
	for _, o := range f.objects {
		if o.err != nil {
			faults = append(faults, o.err)
		}
	}
	slices.SortFunc(faults, func(a, b error) int { return strings.Compare(a.Error(), b.Error()) })
	return faults
}

// mayHideClientAuth reports whether a fault may hide default TLS options that ask for client certificates. f may be nil.
func (f *File) mayHideClientAuth() bool {
	if f == nil {
		return false
	}
	if o, ok := f.objects[defaultTLS]; ok {
		return o.err != nil && o.mayAskForCertificates
	}
	return slices.Contains(slices.Collect(maps.Values(f.hidesClientAuth)), true)
}

// child returns the value under a key, whose case does not matter.
func child(parent map[string]any, key string) any {
	for name, value := range parent {
		if strings.EqualFold(name, key) {
			return value
		}
	}
	return nil
}

// asMapping returns nil if value is not a mapping.
func asMapping(value any) map[string]any {
	if untyped, ok := value.(map[any]any); ok { // YAML allows keys such as 404
		mapping := map[string]any{}
		for key, element := range untyped {
			mapping[fmt.Sprint(key)] = element
		}
		return mapping
	}
	mapping, _ := value.(map[string]any)
	return mapping
}

// addTree adds a value of a file as the options that labels would have for it.
func (o options) addTree(key string, value any) {
	mapping := asMapping(value)
	for name, element := range mapping {
		o.addTree(strings.TrimPrefix(key+"."+strings.ToLower(name), "."), element)
	}
	if len(mapping) > 0 || key == "" {
		return
	}
	list, isList := value.([]any)
	if !isList && mapping == nil && value != nil {
		list = []any{value}
	}
	texts := make([]string, len(list))
	for i, element := range list {
		texts[i] = fmt.Sprint(element)
	}
	o[key] = strings.Join(texts, ",")
}

// find returns the options of an object, which must not be modified. f may be nil.
func (f *File) find(s section, reference string) (options, error) {
	if f == nil {
		return nil, fmt.Errorf(
			"%s is defined in a file: name Traefik's dynamic configuration with --traefik-file",
			reference,
		)
	}
	o, ok := f.objects[objectID{s, strings.ToLower(reference)}]
	switch {
	case !ok && len(f.broken) > 0:
		return nil, fmt.Errorf("%s may be defined in a file that is broken: %w", reference, f.BrokenFiles()[0])
	case !ok:
		return nil, fmt.Errorf("--traefik-file does not define %s in %s", reference, s)
	case o.err != nil:
		return nil, fmt.Errorf("%s is faulty: %w", reference, o.err)
	}
	return o.options, nil
}
