package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"

	"github.com/spf13/cobra"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/files"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/routefile"
)

// routeFiles are the route files of a command, read as one.
type routeFiles struct {
	file *routefile.File
	doc  []byte // what is sent to the node, with environment variables replaced

	isOfReader bool // the token only reads, so the node is asked for a diff instead of a dry run
}

// readRouteFiles reads files, and prints the warnings that the node cannot give; - is standard input.
func readRouteFiles(cmd *cobra.Command, paths []string) (*routeFiles, error) {
	sources, err := readSources(cmd.Context(), paths, cmd.InOrStdin())
	if err != nil {
		return nil, err
	}
	file, err := decode(sources)
	if err != nil {
		return nil, fmt.Errorf("%s:\n%w", notValid, err)
	}
	if warnings := file.Warnings(); len(warnings) > 0 {
		printf(cmd.ErrOrStderr(), "%v\n", warnings)
	}
	doc, err := file.EncodeForNode()
	if err != nil {
		return nil, err
	}
	return &routeFiles{file: file, doc: doc}, nil
}

// decode reads the sources and the files that they include as one file.
func decode(sources []routefile.Source) (*routefile.File, error) {
	all, err := routefile.FileReader{Glob: filepath.Glob, Open: openFile}.Include(files.Lookup, sources...)
	if err != nil {
		return nil, err
	}
	return routefile.Decode(files.Lookup, all...)
}

func openFile(path string) (io.ReadCloser, error) { return files.Open(path) }

const notValid = "the route file is not valid"

// apply sends the files to the node. It adds the place in the files to errors and
// warnings, since the node does not know it.
func (f *routeFiles) apply(
	ctx context.Context,
	client *api.Client,
	o api.ApplyOptions,
	warn io.Writer,
) (api.Applied, error) {
	if err := f.checkClashes(ctx, client, o); err != nil {
		return api.Applied{}, err
	}
	if err := f.checkEmptied(ctx, client, o); err != nil {
		return api.Applied{}, err
	}
	applied, err := f.send(ctx, client, o)
	if len(applied.Warnings) > 0 {
		printf(warn, "%v\n", f.located(routetable.Warning, applied.Warnings))
	}
	return applied, f.locatedError(err)
}

// send makes the change. Unlike a controller, the author of the files can correct an open guard, so a change with
// --source asks for the same check as any other.
func (f *routeFiles) send(ctx context.Context, client *api.Client, o api.ApplyOptions) (api.Applied, error) {
	checked := o
	checked.CheckGuards = o.Source != ""
	applied, err := f.call(ctx, client, checked)
	if p, _ := errors.AsType[*api.Problem](err); checked.CheckGuards && p.IsTooOld() {
		return applyWithoutGuardCheck(ctx, client, f.doc, o)
	}
	return applied, err
}

func (f *routeFiles) call(ctx context.Context, client *api.Client, o api.ApplyOptions) (api.Applied, error) {
	if f.isOfReader {
		return client.Diff(ctx, f.doc, o)
	}
	return client.Apply(ctx, f.doc, o)
}

// checkEmptied returns an error if --source would delete all objects of a kind, although the files do not say that
// there are none. The node checks this only for --prune, because controllers delete their last object by sending {}.
func (f *routeFiles) checkEmptied(ctx context.Context, client *api.Client, o api.ApplyOptions) error {
	undeclared := f.file.Undeclared()
	if o.Source == "" || len(undeclared) == 0 {
		return nil
	}
	o.DryRun = true
	planned, err := f.call(ctx, client, o)
	if err != nil {
		return f.locatedError(err)
	}
	for _, c := range planned.Changes {
		if c.Op == api.OpDelete && slices.Contains(undeclared, c.Kind) {
			return fmt.Errorf("nothing was changed for the controller %s: %w", o.Source, routefile.EmptiedError(c.Kind))
		}
	}
	return nil
}

// checkClashes returns an error if a route's URL would replace an upstream of other routes. The node cannot check this,
// because it gets the long forms.
func (f *routeFiles) checkClashes(ctx context.Context, client *api.Client, o api.ApplyOptions) error {
	if !f.file.HasUpstreamURLs() || o.Prune || o.Source != "" { // the change may delete the other routes
		return nil
	}
	doc, _, err := client.Document(ctx, "", true)
	if p, ok := errors.AsType[*api.Problem](err); ok && p.Status == http.StatusServiceUnavailable {
		return nil // the node has no routes yet, and these may be the first routes of a new mesh
	}
	if err != nil {
		return err
	}
	stored, _ := routefile.Decode(nil, routefile.Source{Data: doc}) // a newer node may send keys that are unknown here
	if err := f.file.Clashes(stored.Spec).Err(); err != nil {
		return fmt.Errorf("%s:\n%w", notValid, err)
	}
	return nil
}

// ask asks all nodes whether they could serve the files, and prints the answers. It returns an error if
// one could not, unless o.Force is set. With strict a warning is enough.
func (f *routeFiles) ask(cmd *cobra.Command, client *api.Client, o api.ApplyOptions, strict bool) error {
	answers := cmd.ErrOrStderr()
	check, err := client.Check(cmd.Context(), f.doc, o)
	if err != nil && !strict {
		return nil // if the files are to blame, the change itself shows why
	}
	if err != nil {
		return f.locatedError(err)
	}
	for _, line := range check.Lines() {
		printf(answers, "%s\n", line)
	}
	refusal := check.Obstacle()
	if strict {
		refusal = check.Refusal()
	}
	if refusal != nil && !o.Force {
		return errors.New(refusal.Detail) // the answers have the rest
	}
	return nil
}

// locatedError adds the place in the files to an error of the node.
func (f *routeFiles) locatedError(err error) error {
	p, ok := errors.AsType[*api.Problem](err)
	if !ok || len(p.Errors) == 0 {
		return err
	}
	return fmt.Errorf("%s:\n%w", explainUnknownKeys(p), f.located(routetable.Error, p.Errors))
}

// located adds the place in the files to errors of the node.
func (f *routeFiles) located(severity routetable.Severity, mistakes []api.Mistake) routetable.Problems {
	var all routetable.Problems
	for _, m := range mistakes {
		all = append(all, routetable.Problem{
			Severity: severity,
			Path:     m.Field,
			Object:   m.Object,
			Message:  m.Detail,
			Name:     m.Name,
		})
	}
	return f.file.Locate(all)
}

// readSources reads files. They may be pipes, such as <(jsonnet routes.jsonnet), for
// which it waits until ctx ends.
func readSources(ctx context.Context, paths []string, stdin io.Reader) ([]routefile.Source, error) {
	var sources []routefile.Source
	left := routefile.MaxSize
	for _, path := range paths {
		data, err := readUntil(ctx, left, path, stdin)
		if err != nil {
			return nil, fmt.Errorf("%w: read route file: %w", errUsage, err)
		}
		left -= len(data)
		sources = append(sources, routefile.Source{Name: path, Data: data, AllowsLargeYAML: true})
	}
	return sources, nil
}

// readUntil calls readUpTo, but returns when ctx ends. The blocked read cannot be
// canceled and ends with the process.
func readUntil(ctx context.Context, limit int, path string, stdin io.Reader) ([]byte, error) {
	var data []byte
	var err error
	done := make(chan struct{})
	go func() {
		defer close(done)
		data, err = readUpTo(limit, path, stdin)
	}()
	select {
	case <-ctx.Done():
		return nil, fmt.Errorf("%s: %w", path, context.Cause(ctx))
	case <-done:
		return data, err
	}
}

func readUpTo(limit int, path string, stdin io.Reader) ([]byte, error) {
	in := stdin
	if path != "-" {
		f, err := os.Open(path)
		if err != nil {
			return nil, err
		}
		defer f.Close() //nolint:errcheck // only read
		in = f
	}
	data, err := files.ReadAll(in, limit)
	if _, isTooLarge := errors.AsType[*files.SizeError](err); isTooLarge {
		err = fmt.Errorf("%s: all files together are larger than the maximum of %d bytes", path, routefile.MaxSize)
	}
	return data, err
}
