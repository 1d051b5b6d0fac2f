package main

import (
	"bytes"
	"errors"
	"fmt"
	"os"

	"github.com/spf13/cobra"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/cmd/internal/cli"
	"github.com/meshgw/meshgw/cmd/meshgw/internal/envoylimits"
	"github.com/meshgw/meshgw/cmd/meshgw/internal/kong"
	"github.com/meshgw/meshgw/internal/text/printable"
	"github.com/meshgw/meshgw/internal/text/prose"
	"github.com/meshgw/meshgw/internal/text/textfile"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/routefile"
)

func importCommand() *cobra.Command {
	return cli.Group(&cobra.Command{
		Use:     "import",
		Short:   "Convert the configuration of another gateway",
		Example: "  meshgw import kong kong.yaml > routes.yaml",
	}, importKongCommand(), importEnvoyCommand())
}

func importKongCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "kong FILE",
		Short: "Convert a Kong declarative configuration to a route file",
		Long: `kong converts a Kong declarative configuration, as written by "deck gateway dump" or "kong
config db_export", and prints a route file. It converts services, routes, upstreams with
their targets, consumers with their keys and groups, and the plugins acl, cors,
ip-restriction, jwt with one shared secret, key-auth, rate-limiting, redirect,
request-size-limiting, request-termination, request-transformer and response-transformer.
FILE may be - for standard input.

With --tenants, the consumers with API keys go into a file for 'meshgw tenant import'
instead of the route file. Each distinct combination of routes and rates becomes a plan.
This keeps the limits of consumer groups, and ACL groups of any size.

Everything that will behave differently, or that you have to write by hand, is listed on
standard error and in comments in the route file. If an access rule cannot be converted,
for example because its auth plugin is unsupported, the routes that it protects respond
with 503 until you add the rule. A consumer whose own limit cannot be converted gets 403.`,
		Example: "  meshgw import kong kong.yaml > routes.yaml\n  meshgw import kong kong.yaml --tenants tenants.json > routes.yaml\n  deck gateway dump -o - | meshgw import kong - | meshgw routes apply - --dry-run",
		Args:    cobra.ExactArgs(1),
	}
	output := addOutputFlag(cmd, "yaml", "json")
	tenants := cmd.Flags().String("tenants", "", "write the consumers to this `FILE` as stored tenants")
	queryKeys := cmd.Flags().Bool("query-keys", false, "accept API keys in the query wherever Kong does")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		options := kong.Options{Plans: cmd.Flags().Changed("tenants"), QueryKeys: *queryKeys}
		if options.Plans {
			if *tenants == "" || *tenants == "-" || *tenants == args[0] {
				return fmt.Errorf("%w: --tenants needs the name of a file to write, such as tenants.json", errUsage)
			}
		}
		var spec *routetable.Spec
		var notes []kong.Note
		err := eachImported(cmd, args, func(text []byte) (err error) {
			spec, notes, err = kong.Import(textfile.JSONAsYAML(text), options)
			return err
		})
		if err != nil {
			return err
		}
		if len(spec.Routes)+len(spec.Tenants) == 0 {
			tellNotes(cmd, notes, output.value)
			return errors.New(
				"nothing was imported: the file has no HTTP route and no consumer with a key. If it belongs to other files, combine them with `deck file merge` and import the result",
			)
		}
		if *tenants == "" {
			return printImported(cmd, spec, notes, output.value)
		}
		stored := spec.Tenants
		spec.Tenants = nil
		if err := writeStoredTenants(*tenants, stored); err != nil {
			return fmt.Errorf("write the tenants: %w", err)
		}
		defer printf(cmd.ErrOrStderr(), "wrote %s: apply the routes, and then run 'meshgw tenant import %s'\n",
			prose.Count(len(stored), "tenant"), *tenants)
		return printImported(cmd, spec, notes, output.value)
	}
	return cmd
}

// writeStoredTenants writes tenants with plans and API keys in the format of an export.
func writeStoredTenants(path string, tenants []routetable.Tenant) error {
	var all api.TenantBatch
	for _, t := range tenants {
		record := api.TenantRecord{Name: t.Name, Plan: t.Plan}
		for _, sum := range t.Identify.APIKeySHA256 {
			record.Keys = append(record.Keys, api.TenantKeyRecord{SHA256: sum})
		}
		all.Tenants = append(all.Tenants, record)
	}
	var text bytes.Buffer
	if err := writeTenantExport(&text, all); err != nil {
		return err
	}
	return os.WriteFile(path, text.Bytes(), 0o600)
}

func importEnvoyCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "envoy-ratelimit FILE...",
		Short: "Convert the configuration of Envoy's rate limit service to a route file",
		Long: `envoy-ratelimit converts the configuration files of envoyproxy/ratelimit. It prints a route
file with the same rate limits, and with a route that serves Envoy's rate limit requests.
FILE may be - for standard input.

Limits that cannot be converted, or that will behave differently, are listed on standard
error and in comments in the route file.`,
		Example: "  meshgw import envoy-ratelimit config/*.yaml > limits.yaml",
		Args:    cobra.MinimumNArgs(1),
	}
	output := addOutputFlag(cmd, "yaml", "json")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		var all envoylimits.Importer
		if err := eachImported(cmd, args, all.Add); err != nil {
			return err
		}
		spec, notes := all.Result()
		return printImported(cmd, spec, notes, output.value)
	}
	return cmd
}

// maxImported bounds the keys and values of a file before it is parsed. It allows for 100,000 consumers of Kong, each
// with a key, a group and a limit.
const maxImported = 4_000_000

// eachImported reads files and calls add with the text of each. It adds the name of the file to problems.
func eachImported(cmd *cobra.Command, files []string, add func(text []byte) error) error {
	sources, err := readSources(cmd.Context(), files, cmd.InOrStdin())
	if err != nil {
		return err
	}
	for _, file := range sources {
		text, err := textfile.DecodeUTF8(file.Data) // the count would be too high in UTF-16
		if err == nil {
			if textfile.CountYAMLNodes(text) > maxImported {
				return fmt.Errorf("%s: the file has more than %d keys and values: split it", file.Name, maxImported)
			}
			text, err = textfile.DecodeYAML(text)
		}
		if at, ok := errors.AsType[*textfile.Error](err); ok {
			return routetable.Problems{{File: file.Name, Line: at.Line, Column: at.Column, Message: at.Cause}}
		}
		err = add(text)
		if problems, ok := errors.AsType[routetable.Problems](err); ok {
			for i := range problems {
				problems[i].File = file.Name
			}
			return problems
		}
		if err != nil {
			return fmt.Errorf("%s: %w", file.Name, err)
		}
	}
	return nil
}

func tellNotes(cmd *cobra.Command, notes []kong.Note, format string) {
	for _, n := range groupNotes(notes, format == "json") {
		printf(cmd.ErrOrStderr(), "%v\n", n)
	}
}

// printImported prints the route file, and on standard error what differs.
func printImported(cmd *cobra.Command, spec *routetable.Spec, notes []kong.Note, format string) error {
	tellNotes(cmd, notes, format)
	doc, err := encodeImported(spec, notes, format)
	if err != nil {
		return err
	}
	if _, err := (printable.Writer{Out: cmd.OutOrStdout(), YAML: format != "json"}).Write(doc); err != nil {
		return err
	}
	if mistakes := routetable.Validate(spec).Err(); mistakes != nil {
		return fmt.Errorf("the converted route file is not valid yet. Correct by hand:\n%w", mistakes)
	}
	return nil
}

// encodeImported encodes the route file. In YAML, each note is a comment at its object.
func encodeImported(spec *routetable.Spec, notes []kong.Note, format string) ([]byte, error) {
	if format == "json" {
		return routefile.EncodeJSON(spec)
	}
	doc, err := routefile.EncodeYAML(spec)
	if err != nil {
		return nil, err
	}
	return kong.Annotate(doc, notes), nil
}

// groupNotes merges equal notes about several objects into one, for the terminal. all includes those
// that are otherwise only comments, which JSON does not have.
func groupNotes(notes []kong.Note, all bool) (grouped []kong.Note) {
	const named = 3 // objects that are named; the rest is counted
	about := map[string][]string{}
	for _, n := range notes {
		if !n.InFile || all {
			about[n.Text] = append(about[n.Text], n.Object)
		}
	}
	for _, n := range notes {
		objects := about[n.Text]
		if objects == nil {
			continue
		}
		delete(about, n.Text)
		n.Object = prose.List(objects, named)
		grouped = append(grouped, n)
	}
	return grouped
}
