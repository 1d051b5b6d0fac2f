package kong

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/meshgw/meshgw/routetable"
)

// transformation is the configuration of a transformer plugin. Kong applies the steps in
// this order.
type transformation struct {
	Remove, Rename, Replace, Add, Append edits

	Method string        `yaml:"http_method"`
	Rest   unknownFields `yaml:",inline"`
}

// edits is one step. Entries have the form NAME or NAME:VALUE.
type edits struct {
	Headers, Querystring, Body, JSON []string

	URI       string
	JSONTypes []string      `yaml:"json_types"`
	Rest      unknownFields `yaml:",inline"`
}

func (i *importer) requestTransformer(a *action, p *plugin) error {
	var t transformation
	if err := i.read(p, &t); err != nil {
		return err
	}
	about := i.noteObject(a, p)
	i.untransformed(about, p, &t)
	if a.to.Upstream == "" {
		return nil
	}
	if t.Method != "" {
		return fmt.Errorf("it changes the method to %s, which meshgw cannot do", t.Method)
	}
	rewrite := *cmp.Or(a.to.Rewrite, &routetable.Rewrite{})
	if uri := t.Replace.URI; uri != "" {
		rewrite.Path = uri
		if strings.Contains(uri, "$(") || !isValidMatch(&routetable.Route{Match: []routetable.Match{{Path: uri}}}) {
			return fmt.Errorf("it changes the path to %s, and meshgw changes paths only to constant ones", uri)
		}
	}
	t.Replace.Headers = slices.DeleteFunc(t.Replace.Headers, func(line string) bool {
		name, value := pair(line)
		if strings.EqualFold(name, "host") && !strings.Contains(value, "$(") {
			rewrite.Host = value
		}
		return strings.EqualFold(name, "host")
	})
	if rewrite != (routetable.Rewrite{}) {
		a.to.Rewrite = &rewrite
	}
	a.to.RequestHeaders = i.headerOps(about, p, &t, a.to.RequestHeaders)
	return nil
}

func (i *importer) responseTransformer(a *action, p *plugin) error {
	var t transformation
	if err := i.read(p, &t); err != nil {
		return err
	}
	about := i.noteObject(a, p)
	i.untransformed(about, p, &t)
	a.to.ResponseHeaders = i.headerOps(about, p, &t, a.to.ResponseHeaders)
	return nil
}

// untransformed adds notes for changes of anything but headers.
func (i *importer) untransformed(about string, p *plugin, t *transformation) {
	var ignored []string
	for _, why := range i.describeUnknown(about, t.Rest, nil) {
		i.note(about, "%s: %s", p.Name, why)
	}
	for _, step := range []struct {
		name string
		*edits
	}{
		{"remove", &t.Remove},
		{"rename", &t.Rename},
		{"replace", &t.Replace},
		{"add", &t.Add},
		{"append", &t.Append},
	} {
		lists := map[string][]string{"querystring": step.Querystring, "body": step.Body, "json": step.JSON}
		for what, list := range lists {
			if len(list) > 0 {
				ignored = append(ignored, step.name+"."+what)
			}
		}
		for _, why := range i.describeUnknown(about, step.Rest, nil) {
			i.note(about, "%s: %s: %s", p.Name, step.name, why)
		}
	}
	slices.Sort(ignored)
	if len(ignored) > 0 {
		i.note(about, "%s: not imported: %s", p.Name, strings.Join(ignored, ", "))
	}
}

// headerOps adds the header changes of t to before. Kong removes, renames, replaces
// existing headers, adds missing ones, and appends.
func (i *importer) headerOps(
	about string,
	p *plugin,
	t *transformation,
	before *routetable.HeaderOps,
) *routetable.HeaderOps {
	ops := routetable.HeaderOps{Set: map[string]string{}, Add: map[string]string{}}
	if before != nil {
		ops.Remove = slices.Clone(before.Remove)
		maps.Copy(ops.Set, before.Set)
	}
	for _, line := range t.Remove.Headers {
		name, _ := pair(line)
		delete(ops.Set, name)
		if i.editable(about, p, name, "") && !slices.Contains(ops.Remove, name) {
			ops.Remove = append(ops.Remove, name)
		}
	}
	for _, line := range t.Rename.Headers {
		i.note(
			about,
			"%s: header %s is not renamed; if all requests have it, use set: {NEW: ${request.header.OLD}} and remove: [OLD]",
			p.Name,
			line,
		)
	}
	for _, line := range t.Replace.Headers {
		if name, value := pair(line); i.editable(about, p, name, value) {
			ops.Set[name] = literal(value)
			i.note(about, "%s: header %s is always set; Kong only replaces an existing one", p.Name, name)
		}
	}
	for _, line := range t.Add.Headers {
		name, value := pair(line)
		if _, there := ops.Set[name]; there || !i.editable(about, p, name, value) {
			continue
		}
		ops.Set[name] = literal(value)
		if !slices.Contains(ops.Remove, name) {
			i.note(about, "%s: header %s is always set; Kong keeps an existing one", p.Name, name)
		}
	}
	for _, line := range t.Append.Headers {
		if name, value := pair(line); i.editable(about, p, name, value) {
			ops.Add[name] = strings.TrimPrefix(ops.Add[name]+", "+literal(value), ", ")
		}
	}
	if len(ops.Set)+len(ops.Add)+len(ops.Remove) == 0 {
		return nil
	}
	return &ops
}

// pair splits NAME:VALUE. The name is returned in lower case.
func pair(line string) (name, value string) {
	name, value, _ = strings.Cut(line, ":")
	return strings.ToLower(strings.TrimSpace(name)), strings.TrimSpace(strings.TrimLeft(value, ":"))
}

// editable reports whether a header can be changed to value, and adds a note if not.
func (i *importer) editable(about string, p *plugin, name, value string) bool {
	ops := &routetable.HeaderOps{Remove: []string{name}}
	if value != "" {
		ops = &routetable.HeaderOps{Set: map[string]string{name: literal(value)}}
	}
	r := &routetable.Route{Name: "r", Respond: &routetable.Respond{Status: 200}, RequestHeaders: ops}
	why := ""
	if strings.Contains(value, "$(") {
		why = "for values of the request use placeholders such as ${request.header.NAME}"
	} else if mistakes := routetable.ValidateObject(r).Err(); mistakes != nil {
		why = "the gateway sets it itself, or name or value is not valid"
	}
	if why != "" {
		i.note(about, "%s: header %s is not changed: %s", p.Name, cmp.Or(name, "without a name"), why)
	}
	return why == ""
}

// placeholder matches text that meshgw would take for a placeholder.
var placeholder = regexp.MustCompile(`\$+\{[^}]*\.[^}]*\}`)

// literal escapes placeholders in text.
func literal(text string) string {
	return placeholder.ReplaceAllStringFunc(text, func(s string) string { return "$$" + strings.TrimLeft(s, "$") })
}
