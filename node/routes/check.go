package routes

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/version"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/replica"
)

// Before a change, nodes are asked whether they could serve it. The question has the objects
// that the change writes: for each one its ID and its data, as a sequence of JSON values,
// compressed with gzip. The answer is a list of api.Mistake.

const (
	// maxCheckProblems limits the problems that one node reports.
	maxCheckProblems = 50
	// maxCheckBytes limits the uncompressed size of a question. It is three times the largest table.
	maxCheckBytes = 64 << 20
)

// thisVersion names this node's version in messages that operators read at other nodes.
const thisVersion = "meshgw " + version.Number

// CheckRequest returns the question to the nodes about the change that Apply would make. It is
// nil if the change writes no object.
func (r *Routes) CheckRequest(doc []byte, o api.ApplyOptions) ([]byte, error) {
	_, p, err := r.prepareDocument(doc, o, true)
	if err != nil {
		return nil, apiError(err)
	}
	return checkRequest(p)
}

// programKind is the kind of an entry in the question which says that a program makes the change. Releases
// that would not keep the objects of programs apart do not know it.
const programKind = "program"

func checkRequest(p *replica.PreparedEdit) ([]byte, error) {
	var question bytes.Buffer
	packed, _ := gzip.NewWriterLevel(&question, gzip.BestSpeed) // a valid level
	written := false
	if program, ok := replica.ProgramOf(p.Author()); ok {
		id, _ := json.Marshal(routetable.ID{Kind: programKind, Name: program}.String()) // text can always be written
		_, _ = packed.Write(append(id, "\nnull"...))
		written = true
	}
	for _, c := range p.Diff() {
		// Settings need no check, because a node that does not know one still serves the same routes.
		if c.After == nil || c.Kind == routetable.KindSetting {
			continue
		}
		id, err := json.Marshal(routetable.ID{Kind: c.Kind, Name: c.Name}.String())
		if err != nil {
			return nil, apiError(err)
		}
		_, _ = packed.Write(append(append(id, '\n'), c.After...)) // a buffer takes everything
		written = true
	}
	if err := packed.Close(); err != nil || !written {
		return nil, err
	}
	return question.Bytes(), nil
}

// ServeCheck answers the question of another node. It changes nothing.
func (r *Routes) ServeCheck(question []byte) ([]byte, error) {
	spec, problems, err := readCheck(question)
	if err != nil {
		return nil, fmt.Errorf("read question: %w", err)
	}
	problems = append(problems, r.lacks(spec)...)
	return json.Marshal(problems[:min(len(problems), maxCheckProblems)])
}

// readCheck parses a question. Objects that this version does not know are problems.
func readCheck(question []byte) (spec *routetable.Spec, problems []api.Mistake, err error) {
	spec = new(routetable.Spec)
	problems = []api.Mistake{}
	plain, err := gzip.NewReader(bytes.NewReader(question))
	if err != nil {
		return nil, nil, err
	}
	objects := json.NewDecoder(io.LimitReader(plain, maxCheckBytes))
	objects.DisallowUnknownFields()
	for {
		var id string
		if err := objects.Decode(&id); errors.Is(err, io.EOF) {
			return spec, problems, nil
		} else if err != nil {
			return nil, nil, err
		}
		kind := routetable.ParseID(id).Kind
		object := routetable.NewObject(kind)
		if object == nil {
			var unknown json.RawMessage
			if err := objects.Decode(&unknown); err != nil {
				return nil, nil, err
			}
			if kind == programKind {
				continue
			}
			problems = append(problems, api.Mistake{Object: id, Detail: thisVersion + " does not know such objects"})
			continue
		}
		err := objects.Decode(object)
		if _, ok := errors.AsType[*json.SyntaxError](err); ok || errors.Is(err, io.ErrUnexpectedEOF) {
			return nil, nil, err
		}
		if err != nil {
			problems = append(problems, api.Mistake{
				Object: id,
				Detail: "not supported by " + thisVersion + ": " + err.Error(),
			})
			continue
		}
		spec.Add(object)
	}
}

// lacks returns what the objects need and this node does not have.
func (r *Routes) lacks(spec *routetable.Spec) (problems []api.Mistake) {
	spec.Routes = withKnownListeners(spec)
	r.addDeclarations(spec)
	table, mistakes := routetable.Compile(spec)
	for _, m := range mistakes.Errors() {
		if !m.CrossObject() { // the other object may be in the table already
			problems = append(problems, api.Mistake{
				Object: m.Object,
				Detail: "not supported by " + thisVersion + ": " + m.Message,
			})
		}
	}
	for _, rule := range table.CompiledRoutes() {
		for _, missing := range r.cfg.Unsupported(rule) {
			problems = append(problems, api.Mistake{
				Object: rule.Spec.ID().String(),
				Detail: "not supported by " + thisVersion + ": " + missing,
			})
		}
	}
	problems = append(problems, r.node.Lacks(table.CompiledRoutes(), table.CompiledUpstreams())...)
	if len(spec.Listeners) > 0 {
		problems = append(problems, r.node.LacksForListeners(spec.Listeners)...)
	}
	return problems
}

// withKnownListeners returns the routes of a change. Where they name a listener that the change brings,
// http stands for it, which every node has.
func withKnownListeners(spec *routetable.Spec) []routetable.Route {
	if len(spec.Listeners) == 0 {
		return spec.Routes
	}
	routes := slices.Clone(spec.Routes)
	for i := range routes {
		routes[i].Listeners = slices.Clone(routes[i].Listeners)
		for j, name := range routes[i].Listeners {
			if slices.ContainsFunc(spec.Listeners, func(l routetable.Listener) bool { return l.Name == name }) {
				routes[i].Listeners[j] = "http"
			}
		}
	}
	return routes
}
