package main

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/cmd/internal/cli"
	"github.com/meshgw/meshgw/dataplane/feature/login"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/routefile"
)

func validateCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "validate FILE...",
		Short: "Check route files, without a node or against the mesh",
		Long: `validate reads the files as one configuration, and prints every error with its file, line and
column. It exits with 1 if the files are not valid. FILE may be - for standard input.

With --strict, a warning also makes it exit with 1. Each warning ends with its name in
brackets. To accept a warning, list its name in ignore_warnings of the route, upstream or limit.
A warning that a guard does not hold is an error, unless it is accepted in that way.

With --mesh, a node checks the files together with its route table. They can then refer to
the limits and upstreams of others, and a team's files are checked against its areas. The
roles read and team-read are enough for this.`,
		Example: "  meshgw routes validate routes.yaml\n  meshgw routes validate --strict upstreams.yaml routes/*.yaml\n  meshgw routes validate --mesh --strict routes.yaml",
		Args:    cobra.MinimumNArgs(1),
	}
	output := addOutputFlag(cmd, "text", "json")
	strict := cmd.Flags().Bool("strict", false, "exit with 1 if there is a warning")
	mesh := cmd.Flags().Bool("mesh", false, "have a node check the files together with the mesh's route table")
	flags := addClientFlags(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		for _, name := range []string{"team", "admin", "token", "ca", "cert", "key"} {
			if cmd.Flags().Changed(name) && !*mesh {
				return fmt.Errorf("%w: --%s needs --mesh", errUsage, name)
			}
		}
		sources, err := readSources(cmd.Context(), args, cmd.InOrStdin())
		if err != nil {
			return err
		}
		var spec *routetable.Spec
		var problems routetable.Problems
		if !*mesh {
			spec, problems = checkedSpec(sources)
		} else if spec, problems, err = checkedInMesh(cmd.Context(), flags, sources); err != nil {
			return err
		}
		hasFailed := problems.Err() != nil || (*strict && len(problems) > 0)
		if output.value == "json" {
			err = printJSON(cmd.OutOrStdout(), problems)
		} else if len(problems) > 0 {
			printf(cmd.OutOrStdout(), "%v\n", problems)
		}
		// Scripts take any output for a problem.
		if !hasFailed && output.value == "text" && isTerminal(cmd.OutOrStdout()) {
			printf(cmd.OutOrStdout(), "%s\n", validSummary(len(sources), spec))
		}
		return failIf(hasFailed, err)
	}
	return cmd
}

// check returns the syntax errors of route files or, if there are none, the result of the
// validator.
func check(files []routefile.Source) routetable.Problems {
	_, problems := checkedSpec(files)
	return problems
}

// checkedSpec is like check, but also returns the content of the files. It is nil after a syntax error.
func checkedSpec(files []routefile.Source) (*routetable.Spec, routetable.Problems) {
	f, err := decode(files)
	if problems, ok := errors.AsType[routetable.Problems](err); ok {
		return nil, problems
	}
	if err != nil {
		return nil, routetable.Problems{{Message: err.Error()}}
	}
	problems := append(routetable.Problems{}, f.Validate()...)
	return f.Spec, append(problems, f.Locate(publicCookieDomains(f.Spec))...)
}

// validSummary says what validate has checked, such as "valid: 1 file with 2 routes, 1 upstream".
func validSummary(files int, spec *routetable.Spec) string {
	counted := func(n int, noun string) string {
		if n != 1 {
			noun += "s"
		}
		return fmt.Sprintf("%d %s", n, noun)
	}
	parts := []string{counted(len(spec.Routes), "route")}
	for _, kind := range []struct {
		count int
		noun  string
	}{
		{len(spec.Upstreams), "upstream"},
		{len(spec.Limits), "limit"},
		{len(spec.Tenants), "tenant"},
		{len(spec.Access), "access rule"},
		{len(spec.Listeners), "listener"},
	} {
		if kind.count > 0 {
			parts = append(parts, counted(kind.count, kind.noun))
		}
	}
	return "valid: " + counted(files, "file") + " with " + strings.Join(parts, ", ")
}

// checkedInMesh is like checkedSpec, but has a node validate the files. An error means that the node has not judged
// them.
func checkedInMesh(
	ctx context.Context, flags *clientFlags, sources []routefile.Source,
) (*routetable.Spec, routetable.Problems, error) {
	client, err := flags.client()
	if err != nil {
		return nil, nil, err
	}
	file, err := decode(sources)
	if err != nil {
		return nil, check(sources), nil
	}
	f := &routeFiles{file: file}
	if f.doc, err = file.EncodeForNode(); err != nil {
		return nil, nil, err
	}
	problems := append(routetable.Problems{}, file.Warnings()...)
	problems = append(problems, file.Locate(publicCookieDomains(file.Spec))...)
	result, err := client.Review(ctx, f.doc)
	if p, ok := errors.AsType[*api.Problem](err); ok && len(p.Errors) > 0 {
		return file.Spec, append(problems, f.located(routetable.Error, p.Errors)...), nil
	}
	return file.Spec, append(problems, f.located(routetable.Warning, result.Warnings)...), err
}

// publicCookieDomains reports each cookie_domain that a node would reject as a public suffix.
func publicCookieDomains(spec *routetable.Spec) (problems routetable.Problems) {
	for i := range spec.Routes {
		route := &spec.Routes[i]
		for j, method := range route.Auth {
			if err := login.CheckCookieDomain(method.Login); err != nil {
				path := fmt.Sprintf("routes[%d].auth[%d].login.cookie_domain", i, j)
				problems = append(problems, routetable.Problem{
					Severity: routetable.Error,
					Path:     path,
					Object:   route.ID().String(),
					Message:  err.Error(),
				})
			}
		}
	}
	return problems
}

func schemaCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "schema",
		Short: "Print the JSON Schema of route files, for editors",
		Long: `schema prints a JSON Schema, with which editors check and complete route files. For the
YAML language server, start the route file with the line

  # yaml-language-server: $schema=./meshgw.schema.json`,
		Example: "  meshgw routes schema > meshgw.schema.json",
		Args:    cli.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			_, err := cmd.OutOrStdout().Write(routetable.Schema())
			return err
		},
	}
}
