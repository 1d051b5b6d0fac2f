package main

import (
	"bufio"
	"encoding/json"
	"io"

	"github.com/spf13/cobra"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/cmd/internal/cli"
)

func tenantExportCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "export",
		Short: "Print all stored tenants as JSON, for a backup",
		Long: `The export has the hashes of all keys, and the revocations of the last 90 days.
'meshgw tenant import' reads it. It needs the role write or tenants.`,
		Example: "  meshgw tenant export > tenants.json",
		Args:    cli.NoArgs,
	}
	return withClient(cmd, func(client *api.Client, _ []string) error {
		var all api.TenantBatch
		for {
			page, err := client.ExportTenants(cmd.Context(), all.Next)
			if err != nil {
				return err
			}
			all.Tenants = append(all.Tenants, page.Tenants...)
			all.Revoked = append(all.Revoked, page.Revoked...)
			all.Next = page.Next
			if page.Next == "" {
				return writeTenantExport(cmd.OutOrStdout(), all)
			}
		}
	})
}

// writeTenantExport writes one JSON document, so that an import notices a truncated file. Each tenant has a line of its
// own, so that grep and diff work.
func writeTenantExport(out io.Writer, all api.TenantBatch) error {
	w := bufio.NewWriter(out)
	if err := writeJSONLines(w, `{"tenants": [`, all.Tenants); err != nil {
		return err
	}
	if err := writeJSONLines(w, `], "revoked": [`, all.Revoked); err != nil {
		return err
	}
	_, _ = w.WriteString("]}\n") // Flush returns the error
	return w.Flush()
}

// writeJSONLines writes a line with head, and then the elements of a JSON array.
func writeJSONLines[T any](w io.Writer, head string, elements []T) error {
	line := []byte(head)
	for i, element := range elements {
		if i > 0 {
			line = append(line, ',')
		}
		if _, err := w.Write(append(line, '\n')); err != nil {
			return err
		}
		var err error
		if line, err = json.Marshal(element); err != nil {
			return err
		}
	}
	_, err := w.Write(append(line, '\n'))
	return err
}
