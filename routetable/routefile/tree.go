package routefile

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"

	"github.com/meshgw/meshgw/internal/sched/yield"
	"github.com/meshgw/meshgw/internal/text/textfile"
	"github.com/meshgw/meshgw/routetable"
)

// MaxSize is the largest size of the route files of one change, in bytes. The export of the largest table fits, even
// as indented JSON.
const MaxSize = 64 << 20

// Limits that bound the cost of reading a file. See also size.go.
const (
	maxDepth    = 64
	maxKeys     = 256     // in one mapping, because keys are compared pairwise
	maxHostKeys = 16_384  // in a mapping by host, which has an index; more hosts do not fit in an object
	maxObjects  = 100_000 // the same as in a table
	maxKey      = 8 << 10 // bytes; each error inside a value repeats the keys
	maxProblems = 1000    // errors that are reported
)

// node is a value with its position, parsed from YAML or JSON.
type node struct {
	shape        shape
	isImplied    bool // the object is an upstream that a route defines by a URL
	placeholders bool // text contains placeholders
	isExpanded   bool // variables or files were inserted into text

	page         *string // if not nil, replaces text in the body of an error page; see asPage
	line, column int32
	text         string // text of a scalar
	*children           // never nil: values without children share an empty one
	file         *source
}

// children holds the children of a list or mapping.
type children struct {
	keys  []*node
	items []*node // elements of a list, or the values of a mapping in the order of keys

	index map[string]int // the positions of the keys, if there are more than maxKeys
}

// keyLimit returns how many keys the mapping under a key may have.
func keyLimit(under string) int {
	if under == "host_certificates" || under == "host_client_cas" || under == "host_client_crls" {
		return maxHostKeys
	}
	return maxKeys
}

// position returns the position of a key, or -1.
func (c *children) position(name string) int {
	if c.index == nil {
		return slices.IndexFunc(c.keys, func(k *node) bool { return k.text == name })
	}
	if i, found := c.index[name]; found {
		return i
	}
	return -1
}

// indexLastKey keeps the index up to date after a key was appended.
func (c *children) indexLastKey() {
	if len(c.keys) <= maxKeys {
		return
	}
	if c.index == nil {
		c.index = map[string]int{}
	}
	for i := len(c.index); i < len(c.keys); i++ {
		c.index[c.keys[i].text] = i
	}
}

type shape uint8

const (
	null shape = iota
	scalar
	list
	mapping
)

func (s shape) String() string {
	return [...]string{"nothing", "a value", "a list", "a mapping"}[s]
}

// get returns the value of a key, or nil.
func (n *node) get(name string) *node {
	if i := n.position(name); i >= 0 {
		return n.items[i]
	}
	return nil
}

// key returns the node of a key, or nil.
func (n *node) key(name string) *node {
	if i := n.position(name); i >= 0 {
		return n.keys[i]
	}
	return nil
}

// treeBuilder builds the tree of a file.
type treeBuilder struct {
	file        *source
	env         func(name string) (string, bool)
	openAliases []*yaml.Node // aliases that are being followed, to find loops
	built       *size        // of this file so far, and of the earlier files of the same change
	// maxBuilt bounds built.values in a YAML file, whose aliases may not expand it beyond all measure.
	maxBuilt int
	excess   routetable.Problems // the error, once the file is too large
	lastKey  string              // the key whose value is read next
	problems routetable.Problems

	noChildren *children // shared by all nodes without children
	overflow   *node     // returned for all values above the limit
	pool       []node    // nodes are allocated in blocks
}

// parse parses a file, and adds its size to built. The node is nil if the syntax is invalid or the file is too large.
func parse(from Source, env func(string) (string, bool), built *size) (*node, routetable.Problems) {
	name := from.Name
	data := from.Data
	if len(data) > MaxSize {
		message := fmt.Sprintf("the file is too large: %d bytes, at most %d are allowed", len(data), MaxSize)
		return nil, routetable.Problems{{File: name, Message: message}}
	}
	data, err := textfile.DecodeUTF8(data) // DecodeYAML would parse the text before its values are counted
	if at, ok := errors.AsType[*textfile.Error](err); ok {
		return nil, routetable.Problems{{File: name, Line: at.Line, Column: at.Column, Message: at.Cause}}
	}
	if line, err := CheckExportMarks(data); err != nil {
		return nil, routetable.Problems{{File: name, Line: line, Column: 1, Message: err.Error()}}
	}
	file := &source{name: name, text: string(data)}
	g := &treeBuilder{file: file, env: env, built: built, maxBuilt: maxValues, noChildren: new(children)}
	root := &node{children: g.noChildren, file: file, line: 1, column: 1}
	g.overflow = root
	if isJSON(data) {
		if textfile.CountJSON(data) > maxValues {
			return nil, routetable.Problems{file.problem(1, 1, "", "more than %d values", maxValues)}
		}
		return g.result(g.json())
	}
	allowed, err := measureYAML(data, from.AllowsLargeYAML)
	if err != nil {
		return nil, routetable.Problems{file.problem(1, 1, "", "%v", err)}
	}
	g.maxBuilt = built.values + allowed
	docs, err := documents(steppedReader{bytes.NewReader(textfile.JSONAsYAML(data))})
	if at := textfile.SyntaxError(data, err); at != nil {
		return nil, routetable.Problems{file.problem(at.Line, at.Column, "", "%s", at.Cause)}
	} else if err != nil {
		return nil, routetable.Problems{file.problem(0, 0, "", "%v", err)}
	}
	for i, doc := range docs {
		if root.shape != null {
			g.report(
				doc,
				"expected one YAML document, this is number %d: move its lists into the first document or into a separate file",
				i+1,
			)
			break
		}
		if at := textfile.CheckSpaces(doc); at != nil {
			return nil, routetable.Problems{file.problem(at.Line, at.Column, "", "%s", at.Cause)}
		}
		root = g.build(doc, 0)
	}
	return g.result(root)
}

// result returns the finished tree with its errors.
func (g *treeBuilder) result(root *node) (*node, routetable.Problems) {
	if g.excess != nil {
		return nil, g.excess
	}
	listTopLevel(root)
	return root, g.problems
}

// grow adds values and bytes of text at a position to the tree's size. It returns false if the tree is too large.
func (g *treeBuilder) grow(line, column int, by size) bool {
	g.built.values += by.values
	g.built.text += by.text
	switch {
	case g.excess != nil:
	case g.built.isTooLarge():
		const format = "%s in all, with aliases followed and variables replaced"
		g.excess = routetable.Problems{g.file.problem(line, column, "", format, g.built.excess())}
	case g.built.values > g.maxBuilt:
		const format = "more than %d values, with aliases followed"
		g.excess = routetable.Problems{g.file.problem(line, column, "", format, g.maxBuilt)}
	}
	return g.excess == nil
}

// documents parses all YAML documents of a file that are not empty.
func documents(r io.Reader) (docs []*yaml.Node, err error) {
	loader, err := yaml.NewLoader(r)
	for err == nil {
		var doc yaml.Node
		if err = loader.Load(&doc); err == nil && len(doc.Content) > 0 {
			docs = append(docs, doc.Content[0])
		}
	}
	if errors.Is(err, io.EOF) {
		err = nil
	}
	return docs, err
}

// A steppedReader divides the work of a parser into steps, by yielding before each small piece of its input.
type steppedReader struct{ io.Reader }

// Read implements io.Reader.
func (r steppedReader) Read(p []byte) (int, error) {
	const step = 2 << 10 // bytes; about 0.2 ms of parsing
	yield.ToRequests()
	return r.Reader.Read(p[:min(len(p), step)])
}

func (g *treeBuilder) report(at *yaml.Node, format string, args ...any) {
	if len(g.problems) <= maxProblems {
		g.problems = append(g.problems, g.file.problem(at.Line, at.Column, "", format, args...))
	}
}

func (g *treeBuilder) reportNode(at *node, format string, args ...any) {
	if len(g.problems) <= maxProblems {
		g.problems = append(g.problems, at.problem("", format, args...))
	}
}

func (g *treeBuilder) node(at *yaml.Node, s shape) *node { return g.nodeAt(at.Line, at.Column, s) }

func (g *treeBuilder) nodeAt(line, column int, s shape) *node {
	if len(g.pool) == 0 {
		yield.ToRequests()
		g.pool = make([]node, 256)
	}
	n := &g.pool[0]
	g.pool = g.pool[1:]
	*n = node{shape: s, children: g.noChildren, file: g.file, line: int32(line), column: int32(column)}
	if s == list || s == mapping {
		n.children = new(children)
	}
	return n
}

func (g *treeBuilder) build(at *yaml.Node, depth int) *node {
	switch {
	case !g.grow(at.Line, at.Column, size{values: 1}):
		return g.overflow
	case depth > maxDepth:
		g.report(at, "nested deeper than %d", maxDepth)
		return g.node(at, null)
	case at.Kind == yaml.AliasNode:
		return g.follow(at, depth)
	case at.Style&yaml.TaggedStyle != 0:
		g.report(at, "YAML tags are not supported")
		return g.node(at, null)
	case at.Kind == yaml.MappingNode:
		return g.mapping(at, depth)
	case at.Kind == yaml.SequenceNode:
		n := g.node(at, list)
		n.items = make([]*node, len(at.Content))
		for i, item := range at.Content {
			n.items[i] = g.build(item, depth+1)
		}
		return n
	case at.Tag == "!!null":
		return g.node(at, null)
	}
	return g.scalar(at)
}

// follow builds the tree of the value that an alias refers to.
func (g *treeBuilder) follow(at *yaml.Node, depth int) *node {
	if slices.Contains(g.openAliases, at.Alias) {
		g.report(at, "alias *%s refers to itself", at.Value)
		return g.node(at, null)
	}
	g.openAliases = append(g.openAliases, at.Alias)
	n := g.build(at.Alias, depth+1)
	g.openAliases = g.openAliases[:len(g.openAliases)-1]
	return n
}

func (g *treeBuilder) mapping(at *yaml.Node, depth int) *node {
	n := g.node(at, mapping)
	count := len(at.Content) / 2
	if limit := keyLimit(g.lastKey); count > limit {
		g.report(at, "more than %d keys", limit)
		return n
	}
	n.keys = make([]*node, 0, count)
	n.items = make([]*node, 0, count)
	var merged []*node
	for i := range count {
		key, value := at.Content[2*i], at.Content[2*i+1]
		if key.Kind != yaml.ScalarNode {
			g.report(key, "expected a key: render templates such as {{ .name }} first")
			continue
		}
		if key.Value == "<<" && !quoted(key) {
			merged = append(merged, g.build(value, depth+1))
			continue
		}
		if len(key.Value) > maxKey {
			g.report(key, "expected a key of at most %d bytes, got %d", maxKey, len(key.Value))
			continue
		}
		k := g.scalar(key)
		if first := n.key(k.text); first != nil {
			hint := ""
			if first == n.keys[0] && depth > 0 && at.Style&yaml.FlowStyle == 0 {
				hint = ". If another element of a list begins here, put a dash before it"
			}
			g.report(key, "duplicate key %q: already set in line %d%s", k.text, first.line, hint)
			continue
		}
		g.lastKey = k.text
		n.keys = append(n.keys, k)
		n.items = append(n.items, g.build(value, depth+1))
		n.indexLastKey()
	}
	if len(n.keys) > 0 {
		n.line = n.keys[0].line
		n.column = n.keys[0].column
	}
	for _, m := range merged {
		g.merge(n, m)
	}
	return n
}

// merge adds the keys of a "<<" value to n: a mapping or a list of mappings.
func (g *treeBuilder) merge(n, from *node) {
	switch from.shape {
	case mapping:
		for i, k := range from.keys {
			if n.get(k.text) == nil && len(n.keys) < maxKeys {
				n.keys = append(n.keys, k)
				n.items = append(n.items, from.items[i])
			}
		}
	case list:
		for _, item := range from.items {
			g.merge(n, item)
		}
	default:
		g.reportNode(from, "<< expects a mapping, or a list of them")
	}
}

func (g *treeBuilder) scalar(at *yaml.Node) *node {
	n := g.node(at, scalar)
	g.setText(n, at.Value)
	return n
}

func (g *treeBuilder) setText(n *node, text string) {
	if g.excess != nil {
		return
	}
	expanded, placeholders, err := expand(text, g.env, nil)
	if err != nil {
		g.reportNode(n, "%v", err)
	}
	g.grow(int(n.line), int(n.column), size{text: max(len(text), len(expanded))})
	n.text = expanded
	n.isExpanded = expanded != text
	n.placeholders = placeholders
	if strings.Contains(text, "${"+filePrefix) && strings.Contains(expanded, "${") {
		page, _, _ := expand(text, g.env, asPage) // the error is already reported
		n.page = &page
	}
}

func quoted(at *yaml.Node) bool {
	return at.Style&(yaml.SingleQuotedStyle|yaml.DoubleQuotedStyle|yaml.LiteralStyle|yaml.FoldedStyle) != 0
}
