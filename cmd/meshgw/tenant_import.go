package main

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/files"
	"github.com/meshgw/meshgw/internal/text/textfile"
)

// maxTenantFile is several times the size of an export from a full mesh, in bytes.
const maxTenantFile = 512 << 20

func tenantImportCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "import FILE",
		Short: "Import tenants from an export, another system or the route table",
		Long: `FILE has the format of 'meshgw tenant export', and - is standard input. The import
creates the missing tenants, sets plans and priorities, and adds keys and revocations.
It removes no tenant, ends no suspension, and skips revoked keys. It is safe to repeat.

With --from-routes, the arguments are tenants of the route table, which are copied with
their keys. The command then waits for all nodes, so that you can remove these tenants
from the route file next. This needs the role write.`,
		Example: "  meshgw tenant import tenants.json\n  meshgw tenant import --from-routes acme globex --plan pro",
		Args:    cobra.MinimumNArgs(1),
	}
	options := addTenantWaitFlags(cmd)
	cmd.Flags().BoolVar(&options.DryRun, "dry-run", false, "check the import, but change nothing")
	fromRoutes := cmd.Flags().Bool("from-routes", false,
		"import the named tenants of the route table instead of a file")
	plan := cmd.Flags().String("plan", "", "plan for the tenants of --from-routes (default: the plan of each tenant)")
	output := addOutputFlag(cmd, "text", "json")
	return withClient(cmd, func(client *api.Client, args []string) (err error) {
		var all api.TenantBatch
		switch {
		case *fromRoutes:
			options.Wait = cmp.Or(options.Wait, "all")
			for _, name := range args {
				all.Tenants = append(all.Tenants, api.TenantRecord{Name: name, Plan: *plan, FromRoutes: true})
			}
		case len(args) > 1 || *plan != "":
			return fmt.Errorf("%w: without --from-routes, give one file and no --plan", errUsage)
		default:
			if all, err = readTenantFile(args[0], cmd.InOrStdin()); err != nil {
				return fmt.Errorf("read %s: %w", args[0], err)
			}
		}
		result, err := importTenants(cmd.Context(), client, splitTenantImport(all), *options)
		if err != nil {
			return err
		}
		printWarnings(cmd.ErrOrStderr(), strings.Join(result.Warnings, "\n"))
		err = show(cmd.OutOrStdout(), output.value, result, func(w io.Writer, r api.TenantImport) error {
			printTenantImport(w, r, options.DryRun)
			return nil
		})
		return cmp.Or(err, lateNodesError(result.Wait))
	})
}

func readTenantFile(path string, stdin io.Reader) (all api.TenantBatch, err error) {
	var data []byte
	if path == "-" {
		data, err = io.ReadAll(io.LimitReader(stdin, maxTenantFile))
	} else {
		data, err = files.Read(path, maxTenantFile)
	}
	if err == nil {
		data, err = textfile.DecodeJSON(data)
	}
	if err != nil {
		return all, err
	}
	if err := decodeKnownFields(data, &all); err != nil {
		return all, fmt.Errorf("expected the format of 'meshgw tenant export': %w", cmp.Or(firstBadTenant(data), err))
	}
	if all.Next != "" {
		return all, errors.New("the file is only one page of an export: use 'meshgw tenant export'")
	}
	return all, checkTenantsAreDistinct(all.Tenants)
}

func decodeKnownFields(data []byte, value any) error {
	decoder := json.NewDecoder(bytes.NewReader(data))
	decoder.DisallowUnknownFields()
	return decoder.Decode(value)
}

// firstBadTenant returns the error of the first tenant that cannot be decoded, or nil. The decoder's own errors do not
// say where in the file they are.
func firstBadTenant(data []byte) error {
	var file struct {
		Tenants []json.RawMessage `json:"tenants"`
	}
	_ = json.Unmarshal(data, &file) // the caller reports a mistake outside the tenants
	for i, tenant := range file.Tenants {
		if err := decodeKnownFields(tenant, new(api.TenantRecord)); err != nil {
			return fmt.Errorf("tenants[%d]: %w", i, err)
		}
	}
	return nil
}

// checkTenantsAreDistinct finds what a node cannot find, because it sees only one batch at a time.
func checkTenantsAreDistinct(tenants []api.TenantRecord) error {
	names := map[string]bool{}
	owners := map[string]string{} // by hash
	for i, t := range tenants {
		if t.Name == "" {
			return fmt.Errorf("tenants[%d] has no name", i)
		}
		if names[t.Name] {
			return fmt.Errorf("tenant %q appears twice", t.Name)
		}
		names[t.Name] = true
		for _, key := range t.Keys {
			sum := strings.ToLower(key.SHA256)
			if other, isTaken := owners[sum]; isTaken && sum != "" {
				return fmt.Errorf("tenant %q has a key that tenant %q already has", t.Name, other)
			}
			owners[sum] = t.Name
		}
	}
	return nil
}

// splitTenantImport returns batches within the bounds of one call. The revocations come first, so that a revoked key
// does not work for a moment.
func splitTenantImport(all api.TenantBatch) (batches []api.TenantBatch) {
	for revoked := range slices.Chunk(all.Revoked, api.MaxTenantKeyBatch) {
		batches = append(batches, api.TenantBatch{Revoked: revoked})
	}
	var batch api.TenantBatch
	keys := 0
	for _, t := range all.Tenants {
		if len(batch.Tenants) == api.MaxTenantBatch || keys+len(t.Keys) > api.MaxTenantKeyBatch {
			batches = append(batches, batch)
			batch = api.TenantBatch{}
			keys = 0
		}
		batch.Tenants = append(batch.Tenants, t)
		keys += len(t.Keys)
	}
	return append(batches, batch)
}

// importTenants sends the batches. If there are several, it has them all checked first, so that a mistake in the file
// changes nothing.
func importTenants(
	ctx context.Context, client *api.Client, batches []api.TenantBatch, o api.TenantOptions,
) (api.TenantImport, error) {
	sum := api.TenantImport{Skipped: []api.SkippedKey{}}
	if len(batches) > 1 && !o.DryRun {
		if _, err := importTenants(ctx, client, batches, api.TenantOptions{DryRun: true}); err != nil {
			return sum, err
		}
	}
	for i, batch := range batches {
		result, err := client.ImportTenants(ctx, batch, o)
		if err != nil && i > 0 && !o.DryRun {
			return sum, fmt.Errorf("only %s were imported, and it is safe to repeat the import: %w",
				count(sum.Created+sum.Existing, "tenant"), err)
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

func addTenantImport(sum *api.TenantImport, batch api.TenantImport) {
	sum.Created += batch.Created
	sum.Existing += batch.Existing
	sum.Keys += batch.Keys
	sum.Revoked += batch.Revoked
	sum.Skipped = append(sum.Skipped, batch.Skipped...)
	sum.Wait = cmp.Or(batch.Wait, sum.Wait)
	for _, warning := range batch.Warnings {
		if !slices.Contains(sum.Warnings, warning) {
			sum.Warnings = append(sum.Warnings, warning)
		}
	}
}

func printTenantImport(w io.Writer, r api.TenantImport, isDryRun bool) {
	for _, key := range r.Skipped {
		printf(w, "skipped the revoked key %s of tenant %s\n", orDash(key.Name), key.Tenant)
	}
	verb := "imported"
	if isDryRun {
		verb = "would import"
	}
	printf(w, "%s %s (%d new), %s and %s\n",
		verb, count(r.Created+r.Existing, "tenant"), r.Created,
		count(r.Keys, "new key"), count(r.Revoked, "new revocation"))
}
