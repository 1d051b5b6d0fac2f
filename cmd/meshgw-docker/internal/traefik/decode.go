package traefik

import (
	"bytes"
	"fmt"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/BurntSushi/toml"
	"go.yaml.in/yaml/v4"

	"github.com/meshgw/meshgw/internal/text/textfile"
)

// A Go template or a duplicate key would keep the whole file from being decoded. Such a flaw is therefore replaced by a
// mark, and only the object that contains the mark is faulty. A mark is a number, because a number is valid in YAML and
// in TOML, with and without quotes. Its last six digits are the index of the flaw.
const markPrefix = "790136428"

var (
	markPattern     = regexp.MustCompile(markPrefix + `(\d{6})`)
	templatePattern = regexp.MustCompile(`\{\{.*?\}\}|\{\{`)

	// controlPattern matches the actions of a template that decide which lines a file has.
	controlPattern = regexp.MustCompile(`\{\{-?\s*(?:if|else|range|with|define|block|template)\b`)
)

// document is a decoded configuration file.
type document struct {
	root  map[string]any
	flaws []error
}

// decodeFile fails if it cannot tell which objects a file defines.
func decodeFile(name string, data []byte) (*document, error) {
	d, err := decodeDocument(name, data)
	if err != nil {
		return nil, err
	}
	return d, d.checkOutline()
}

// decodeDocument decodes a file of either configuration.
func decodeDocument(name string, data []byte) (*document, error) {
	isTOML := strings.EqualFold(filepath.Ext(name), ".toml")
	decode := textfile.DecodeYAML
	if isTOML {
		decode = textfile.Decode
	}
	data, err := decode(data)
	if err != nil {
		return nil, err
	}
	d := &document{}
	if data, err = d.markTemplates(data); err != nil {
		return nil, err
	}
	templates := len(d.flaws)
	if isTOML {
		err = toml.Unmarshal(data, &d.root)
	} else {
		err = d.decodeYAML(data)
	}
	switch {
	case err != nil && templates > 0: // the template may be the cause, and the error could quote its mark
		return nil, d.flaws[0]
	case err != nil:
		return nil, err
	}
	return d, nil
}

// mark records a flaw, and returns the text that replaces it.
func (d *document) mark(flaw error) string {
	d.flaws = append(d.flaws, flaw)
	return fmt.Sprintf("%s%06d", markPrefix, len(d.flaws)-1)
}

// flawIn returns the first flaw that is marked in a decoded value, or nil.
func (d *document) flawIn(value any) error {
	for _, found := range markPattern.FindAllStringSubmatch(fmt.Sprint(value), -1) {
		if i, _ := strconv.Atoi(found[1]); i < len(d.flaws) {
			return d.flaws[i]
		}
	}
	return nil
}

func (d *document) markTemplates(data []byte) ([]byte, error) {
	lines := bytes.Split(data, []byte("\n"))
	for i, line := range lines {
		if !bytes.Contains(line, []byte("{{")) || bytes.HasPrefix(bytes.TrimSpace(line), []byte("#")) {
			continue
		}
		flaw := fmt.Errorf("line %d: Go templates are not supported: replace {{ ... }} by its value", i+1)
		if controlPattern.Match(line) {
			return nil, flaw
		}
		lines[i] = templatePattern.ReplaceAllLiteral(line, []byte(d.mark(flaw)))
	}
	return bytes.Join(lines, []byte("\n")), nil
}

func (d *document) decodeYAML(data []byte) error {
	var root yaml.Node
	err := yaml.Unmarshal(data, &root)
	if err == nil && !root.IsZero() {
		d.markDuplicates(&root)
		err = root.Decode(&d.root)
	}
	if explained := textfile.SyntaxError(data, err); explained != nil {
		return explained
	}
	return err
}

// markDuplicates keeps only the first of several equal keys in a mapping, with a mark as its value.
func (d *document) markDuplicates(n *yaml.Node) {
	for _, below := range n.Content {
		d.markDuplicates(below)
	}
	if n.Kind != yaml.MappingNode {
		return
	}
	var kept []*yaml.Node
	valueAt := map[string]int{}
	for pair := range slices.Chunk(n.Content, 2) {
		key := pair[0]
		if at, ok := valueAt[key.Value]; ok {
			flaw := fmt.Errorf("line %d: the key %q appears twice", key.Line, key.Value)
			kept[at] = &yaml.Node{Kind: yaml.ScalarNode, Value: d.mark(flaw)}
			continue
		}
		kept = append(kept, pair...)
		valueAt[key.Value] = len(kept) - 1
	}
	n.Content = kept
}

// section returns the value that has the objects of a section.
func (d *document) section(s section) any {
	parent, key, _ := strings.Cut(string(s), ".")
	return child(asMapping(child(d.root, parent)), key)
}

// checkOutline checks the levels of the file above the content of its objects.
func (d *document) checkOutline() error {
	keys := slices.Sorted(maps.Keys(d.root))
	isDynamic := slices.ContainsFunc(keys, func(key string) bool {
		return slices.Contains([]string{"http", "tcp", "udp", "tls"}, strings.ToLower(key))
	})
	levels := []any{d.root, child(d.root, "http"), child(d.root, "tls")}
	for _, s := range sections {
		levels = append(levels, d.section(s))
	}
	for _, level := range levels {
		if mapping := asMapping(level); mapping != nil {
			level = slices.Sorted(maps.Keys(mapping))
		}
		if err := d.flawIn(level); err != nil {
			return err
		}
	}
	for _, key := range keys {
		if !isDynamic && !strings.HasPrefix(key, "x-") { // Traefik lets one file have both kinds of configuration
			return fmt.Errorf(
				"the key %q is not part of Traefik's dynamic configuration, which has http, tcp, udp and tls",
				key,
			)
		}
	}
	return nil
}
