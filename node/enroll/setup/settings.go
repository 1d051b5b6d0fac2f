package setup

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"

	"github.com/meshgw/meshgw/internal/text/textfile"
	"github.com/meshgw/meshgw/node/enroll"
	"github.com/meshgw/meshgw/node/settings"
)

// settingsFile is a settings file that is being edited. Its comments and its other keys are kept.
type settingsFile struct {
	document *yaml.Node
	edited   []string // the keys that were set or removed
}

// readSettings reads a file, which need not exist. It reports mistakes in the file, the flags and the environment as
// the node would.
func readSettings(path string, flags map[string][]string, environ []string) (*settingsFile, error) {
	data, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		path = ""
	} else if err != nil {
		return nil, withSudoHint(err)
	}
	if _, err := settings.Load(flags, environ, path); errors.Is(err, settings.ErrSettings) {
		return nil, err
	}
	var document yaml.Node
	if data, err = textfile.DecodeYAML(data); err == nil {
		err = yaml.Unmarshal(textfile.JSONAsYAML(data), &document)
	}
	if len(document.Content) == 0 || document.Content[0].Kind != yaml.MappingNode {
		// The parser drops the comments of an empty file.
		comments := regexp.MustCompile(`#[^\r\n]*`).FindAllString(string(data), -1)
		document = yaml.Node{
			Kind:        yaml.DocumentNode,
			HeadComment: strings.Join(comments, "\n"),
			Content:     []*yaml.Node{{Kind: yaml.MappingNode}},
		}
	}
	return &settingsFile{document: &document}, err
}

func keyOf(flag string) string {
	all := settings.Settings()
	return all[slices.IndexFunc(all, func(s settings.Setting) bool { return s.Flag == flag })].Key
}

// find returns the mapping that has a key, and the index of the key's value in it. If the key is missing, find
// either creates it or returns nil.
func (s *settingsFile) find(key string, create bool) (mapping *yaml.Node, index int) {
	next := s.document.Content[0]
	for name := range strings.SplitSeq(key, ".") {
		mapping = next
		index = 1
		for index < len(mapping.Content) && mapping.Content[index-1].Value != name {
			index += 2
		}
		if index > len(mapping.Content) {
			if !create {
				return nil, 0
			}
			// The section may have been empty.
			mapping.Kind = yaml.MappingNode
			mapping.Tag = ""
			mapping.Value = ""
			mapping.Content = append(mapping.Content, text(name), &yaml.Node{})
		}
		next = mapping.Content[index]
	}
	return mapping, index
}

func text(value string) *yaml.Node {
	return &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: value}
}

// get returns the value of a setting with a single value, or "".
func (s *settingsFile) get(flag string) string {
	if mapping, i := s.find(keyOf(flag), false); mapping != nil && mapping.Content[i].Tag != "!!null" {
		return mapping.Content[i].Value
	}
	return ""
}

func (s *settingsFile) set(setting settings.Setting, values []string) {
	value := text(last(values))
	switch {
	case setting.Switch():
		value.Tag = "!!bool"
	case setting.Many:
		value = &yaml.Node{Kind: yaml.SequenceNode, Style: yaml.FlowStyle}
		for v := range strings.FieldsSeq(strings.ReplaceAll(strings.Join(values, " "), ",", " ")) {
			item := text(v)
			item.Style = yaml.DoubleQuotedStyle
			value.Content = append(value.Content, item)
		}
	}
	mapping, i := s.find(setting.Key, true)
	if slices.Equal(valuesOf(mapping.Content[i]), valuesOf(value)) {
		return
	}
	s.edited = append(s.edited, setting.Key)
	value.LineComment = mapping.Content[i].LineComment
	mapping.Content[i] = value
}

func valuesOf(n *yaml.Node) []string {
	if n.Kind == yaml.ScalarNode {
		return []string{n.Value}
	}
	var all []string
	for _, item := range n.Content {
		all = append(all, item.Value)
	}
	return all
}

// remove deletes a setting, and returns its key if the file had it.
func (s *settingsFile) remove(flag string) (key string) {
	mapping, i := s.find(keyOf(flag), false)
	if mapping == nil {
		return ""
	}
	s.edited = append(s.edited, keyOf(flag))
	removed := mapping.Content[i-1]
	mapping.Content = slices.Delete(mapping.Content, i-1, i+1)
	// The comments on the lines around the key may be about the whole file or about other settings.
	if comments := strings.TrimSpace(removed.HeadComment + "\n" + removed.FootComment); comments != "" {
		heir := &s.document.FootComment
		if i <= len(mapping.Content) {
			heir = &mapping.Content[i-1].HeadComment
		}
		*heir = strings.TrimSpace(comments + "\n" + *heir)
	}
	return keyOf(flag)
}

func (s *settingsFile) encode() ([]byte, error) { return yaml.Dump(s.document) }

// load returns the configuration of the edited file with these flags. The keyring may not exist yet, so a
// placeholder is used.
func (s *settingsFile) load(flags map[string][]string, environ []string, dataDir string) (settings.Config, error) {
	dir, err := scratchDir(dataDir)
	if err != nil {
		return settings.Config{}, withSudoHint(err)
	}
	defer func() { _ = os.RemoveAll(dir) }()
	data, err := s.encode()
	file := filepath.Join(dir, "meshgw.yaml")
	keyring := filepath.Join(dir, keyringFile)
	fileErr := os.WriteFile(file, data, 0o600)
	placeholder := enroll.EncodeKeyring([][]byte{make([]byte, 32)})
	keyringErr := os.WriteFile(keyring, placeholder, 0o600)
	if err := errors.Join(err, fileErr, keyringErr); err != nil {
		return settings.Config{}, fmt.Errorf("check the new settings: %w", err)
	}
	flags["keyring"] = []string{keyring}
	return settings.Load(flags, environ, file)
}

// scratchDir creates a temporary directory. A container may have no /tmp, so it falls back to the data directory,
// or to the nearest directory above it that exists.
func scratchDir(dataDir string) (string, error) {
	const prefix = "meshgw-setup-"
	if dir, err := os.MkdirTemp("", prefix); err == nil {
		return dir, nil
	}
	for !exists(dataDir) {
		dataDir = filepath.Dir(dataDir)
	}
	return os.MkdirTemp(dataDir, prefix)
}
