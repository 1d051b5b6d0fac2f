package traefik

import (
	"bytes"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/BurntSushi/toml"
	"go.yaml.in/yaml/v4"

	"github.com/meshgw/meshgw/internal/text/textfile"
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

// File has the objects of Traefik's dynamic configuration that labels can refer to, in the form of labels.
type File struct {
	objects map[section]map[string]options
}

// NewFile returns an empty File.
func NewFile() *File {
	return &File{objects: map[section]map[string]options{middlewareSection: {}, transportSection: {}, tlsSection: {}}}
}

// IsConfiguration reports whether Traefik reads a file of this name in its directory.
func IsConfiguration(name string) bool {
	return slices.Contains([]string{".yml", ".yaml", ".toml"}, strings.ToLower(filepath.Ext(name)))
}

// Add adds the objects of a file. The file is in TOML if its name ends in .toml, and otherwise in YAML.
func (f *File) Add(name string, data []byte) error {
	document, err := decodeFile(name, data)
	if err != nil {
		return err
	}
	keys := slices.Sorted(maps.Keys(document))
	isDynamic := slices.ContainsFunc(keys, func(key string) bool {
		return slices.Contains([]string{"http", "tcp", "udp", "tls"}, strings.ToLower(key))
	})
	for _, key := range keys {
		if !isDynamic && !strings.HasPrefix(key, "x-") { // Traefik lets one file have both kinds of configuration
			return fmt.Errorf("the key %q is not part of Traefik's dynamic configuration, which has http, tcp, udp and tls", key)
		}
	}
	for s, known := range f.objects {
		parent, key, _ := strings.Cut(string(s), ".")
		for name, value := range child(child(document, parent), key) {
			reference := strings.ToLower(name) + fileSuffix
			if known[reference] != nil {
				return fmt.Errorf("%s.%s is defined twice", s, name)
			}
			known[reference] = options{}
			known[reference].addTree("", value)
		}
	}
	return nil
}

func decodeFile(name string, data []byte) (document map[string]any, err error) {
	isTOML := strings.EqualFold(filepath.Ext(name), ".toml")
	decode := textfile.DecodeYAML
	if isTOML {
		decode = textfile.Decode
	}
	if data, err = decode(data); err != nil {
		return nil, err
	}
	for i, line := range bytes.Split(data, []byte("\n")) {
		if bytes.Contains(line, []byte("{{")) && !bytes.HasPrefix(bytes.TrimSpace(line), []byte("#")) {
			return nil, fmt.Errorf("line %d: Go templates are not supported: replace {{ ... }} by its value", i+1)
		}
	}
	if isTOML {
		err = toml.Unmarshal(data, &document)
		return document, err
	}
	if err := yaml.Unmarshal(data, &document); err != nil {
		return nil, textfile.SyntaxError(data, err)
	}
	return document, nil
}

// child returns the mapping under a key, whose case does not matter.
func child(parent map[string]any, key string) map[string]any {
	for name, value := range parent {
		if strings.EqualFold(name, key) {
			return asMapping(value)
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
		return nil, fmt.Errorf("%s is defined in a file: name Traefik's dynamic configuration with --traefik-file", reference)
	}
	o, ok := f.objects[s][strings.ToLower(reference)]
	if !ok {
		return nil, fmt.Errorf("--traefik-file does not define %s in %s", reference, s)
	}
	return o, nil
}
