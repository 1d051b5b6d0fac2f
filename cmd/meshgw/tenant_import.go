package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/cmd/meshgw/internal/tenantfile"
	"github.com/meshgw/meshgw/internal/files"
	"github.com/meshgw/meshgw/internal/text/prose"
)

func tenantImportCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "import FILE",
		Short: "Import tenants from an export, a CSV file or the route table",
		Long: `FILE has the format of 'meshgw tenant export', or is a CSV file with one row for each
key. - is standard input. A CSV file has the column tenant, and any of plan, priority,
billing_day, cell, regions, suspended, key, sha256, key_name, created, expires and
revoked.

The import creates the missing tenants, sets plans, priorities and billing days, suspends
tenants, adds keys and revocations, raises the totals of credits, and shortens expiries.
It removes no tenant, ends no suspension, extends no expiry, and skips revoked keys. It
sets a cell or regions only if an export has newer ones, or if the tenant has never had
them. An export also takes back no later change of a plan or of own quotas, and restores a
removed tenant only if --only names it. An import is therefore safe to repeat.
Standard error lists each kind of change, and everything that was not applied.

With --from-routes, the arguments are tenants of the route table, which are copied with
their keys. The command then waits for all nodes, so that you can remove these tenants
from the route file next. This needs the role write.`,
		Example: `  meshgw tenant import customers.csv --column tenant=org_id --dry-run
  meshgw tenant import tenants.json --only acme
  meshgw tenant import --from-routes acme globex --plan pro`,
		Args: cobra.MinimumNArgs(1),
	}
	options := addTenantWaitFlags(cmd)
	cmd.Flags().BoolVar(&options.DryRun, "dry-run", false, "check the import, but change nothing")
	fromRoutes := cmd.Flags().Bool("from-routes", false,
		"import the named tenants of the route table instead of a file")
	var reading tenantfile.Options
	cmd.Flags().StringVar(&reading.Plan, "plan", "",
		"plan for the tenants of --from-routes, or for the tenants that have no plan in the file")
	cmd.Flags().StringArrayVar(&reading.Only, "only", nil,
		"import only the tenant with this `NAME`, even if it has been removed (repeatable)")
	cmd.Flags().StringToStringVar(&reading.Columns, "column", nil,
		"read a field from the CSV column with another header, as `FIELD=HEADER` (repeatable)")
	output := addOutputFlag(cmd, "text", "json")
	return withClient(cmd, func(client *api.Client, args []string) (err error) {
		var file *tenantfile.File
		switch {
		case *fromRoutes && len(reading.Only)+len(reading.Columns) > 0:
			return fmt.Errorf("%w: --only and --column are for a file, not for --from-routes", errUsage)
		case *fromRoutes:
			options.Wait = cmp.Or(options.Wait, "all")
			file = tenantfile.FromRoutes(args, reading.Plan)
		case len(args) > 1:
			return fmt.Errorf("%w: without --from-routes, give one file", errUsage)
		default:
			if file, err = readTenantFile(args[0], cmd.InOrStdin(), reading); err != nil {
				return err
			}
		}
		printWarnings(cmd.ErrOrStderr(), strings.Join(file.Warnings, "\n"))
		options.FromCSV = file.IsCSV
		options.Restore = len(reading.Only) > 0
		result, err := importTenants(cmd.Context(), client, file.Batches(), *options)
		if err != nil {
			return err
		}
		if file.IsCSV && hasSkippedRecords(result) {
			result.Warnings = append(result.Warnings, skippedByDate)
		}
		printWarnings(cmd.ErrOrStderr(), strings.Join(result.Warnings, "\n"))
		result.Warnings = append(file.Warnings, result.Warnings...)
		err = show(cmd.OutOrStdout(), output.value, result, func(w io.Writer, r api.TenantImport) error {
			printImportEffects(cmd.ErrOrStderr(), r.Effects, options.DryRun)
			printTenantImport(w, r, options.DryRun)
			return nil
		})
		return cmp.Or(err, lateNodesError(result.Wait))
	})
}

const skippedByDate = "records were skipped because of their dates: if they belong to the current owners of the " +
	"names, import the file again with --column created="

func hasSkippedRecords(result api.TenantImport) bool {
	return slices.ContainsFunc(result.Effects, func(e api.TenantImportEffect) bool {
		return e.Kind == api.ImportTenantSkipped
	})
}

func readTenantFile(path string, stdin io.Reader, o tenantfile.Options) (*tenantfile.File, error) {
	err := tenantfile.CheckColumns(o.Columns)
	if err != nil {
		return nil, fmt.Errorf("%w: --column: %w", errUsage, err)
	}
	var data []byte
	if path == "-" {
		data, err = files.ReadAll(stdin, tenantfile.MaxSize)
	} else {
		data, err = files.ReadAny(path, tenantfile.MaxSize)
	}
	if at, ok := errors.AsType[*fs.PathError](err); ok {
		err = at.Err
	}
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", path, err)
	}
	file, err := tenantfile.Read(data, o)
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", path, err)
	}
	return file, nil
}

// importTenants sends the batches. If there are several, it has them all checked first, so that a mistake in the file
// changes nothing.
func importTenants(
	ctx context.Context, client *api.Client, batches []*tenantfile.Batch, o api.TenantOptions,
) (api.TenantImport, error) {
	if o.DryRun {
		return checkTenantImport(ctx, client, batches, o)
	}
	sum := api.TenantImport{Skipped: []api.SkippedKey{}}
	if len(batches) > 1 {
		dryRun := api.TenantOptions{DryRun: true, Restore: o.Restore, FromCSV: o.FromCSV}
		if _, err := checkTenantImport(ctx, client, batches, dryRun); err != nil {
			return sum, err
		}
	}
	for i, batch := range batches {
		result, err := client.ImportTenants(ctx, batch.TenantBatch, o)
		if located := batch.Locate(err); located != nil {
			err = located
		}
		if err != nil && i > 0 {
			return sum, partialImportError(sum, err)
		}
		if err != nil {
			return sum, err
		}
		addTenantImport(&sum, result)
		if !result.Wait.Done() {
			o.Wait = "" // each further batch would wait as long
		}
	}
	return sum, nil
}

// partialImportError returns the error of a batch that has failed after others were stored.
func partialImportError(stored api.TenantImport, err error) error {
	if p, ok := errors.AsType[*api.Problem](err); ok {
		p.Detail = strings.TrimPrefix(p.Detail, "nothing was changed, because ") // true only of the last batch
	}
	return fmt.Errorf("only %s were imported, and it is safe to repeat the import: %w",
		prose.Count(stored.Created+stored.Existing, "tenant"), err)
}

// checkTenantImport makes the dry run that o asks for, and collects the errors of all batches.
func checkTenantImport(
	ctx context.Context, client *api.Client, batches []*tenantfile.Batch, o api.TenantOptions,
) (api.TenantImport, error) {
	sum := api.TenantImport{Skipped: []api.SkippedKey{}}
	var mistakes tenantfile.Errors
	neededKeys := 0
	for _, batch := range batches {
		result, err := client.ImportTenants(ctx, batch.TenantBatch, o)
		located := batch.Locate(err)
		if err != nil && located == nil {
			return sum, err
		}
		mistakes = append(mistakes, located...)
		addTenantImport(&sum, result)
		if room := result.Room; room != nil { // a batch with mistakes has none
			neededKeys += room.NeededKeys
			if err := checkRoom(*room, sum.Created, neededKeys); err != nil {
				return sum, err
			}
		}
	}
	if len(mistakes) > 0 {
		return sum, mistakes
	}
	return sum, nil
}

// checkRoom returns an error if the new tenants and keys of several batches do not fit into the mesh. A node can check
// only one batch at a time.
func checkRoom(room api.TenantRoom, tenants, keys int) error {
	const format = "nothing was changed, because a mesh stores at most %d %s, and the file adds more than the %d " +
		"that still fit"
	switch {
	case tenants > room.FreeTenants:
		return fmt.Errorf(format, api.MaxTenants, "tenants", room.FreeTenants)
	case keys > room.FreeKeys:
		return fmt.Errorf(format, api.MaxTenantKeys, "keys and revocations", room.FreeKeys)
	}
	return nil
}
