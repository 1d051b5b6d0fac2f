package main

import (
	"context"
	"fmt"
	"io"
	"maps"
	"slices"

	"github.com/spf13/cobra"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/cmd/meshgw/internal/certfiles"
	"github.com/meshgw/meshgw/internal/text/prose"
)

const importBatch = 200 // certificates of one call, about 1 MB

func certImportCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "import PATH...",
		Short: "Have the mesh serve and renew existing certificates",
		Long: `import stores existing certificates with their keys on all nodes. The mesh serves them at
once, and renews them by ACME when they are due. Apply the routes first, because only names
that a route or --tls gets certificates for are imported.

A PATH is a certificate file or a directory. Directories are searched for NAME.crt with
NAME.key, as Caddy stores them, and for fullchain.pem with privkey.pem, as certbot does.
If a file is damaged, nothing is imported.

Expired certificates and those from Let's Encrypt's staging CA are skipped. A name keeps a
certificate that lasts at least as long, so you can repeat the command. import exits with 1
if it had to leave out a valid certificate because nothing uses its name.`,
		Example: `  sudo meshgw cert import /var/lib/caddy/.local/share/caddy
  sudo meshgw cert import /etc/letsencrypt
  meshgw cert import shop.pem --private-key shop-key.pem`,
		Args: cobra.MinimumNArgs(1),
	}
	output := addOutputFlag(cmd, "text", "json")
	key := cmd.Flags().String("private-key", "",
		"`FILE` with the private key of a single certificate file (default: the key beside the certificate, or in the same file)")
	return withClient(cmd, func(client *api.Client, paths []string) error {
		if *key != "" && len(paths) > 1 {
			return fmt.Errorf("%w: --private-key needs exactly one certificate file", errUsage)
		}
		found, err := certfiles.Read(paths, *key)
		if err != nil {
			return fmt.Errorf("nothing was imported: %w", err)
		}
		for _, path := range found.Staging {
			printf(cmd.ErrOrStderr(), "skipped %s: it is from a staging CA\n", path)
		}
		for _, path := range found.Unchained {
			printf(
				cmd.ErrOrStderr(),
				"warning: %s has no intermediate certificate, so clients may reject it: import the full chain\n",
				path,
			)
		}
		results, err := importCertificates(cmd.Context(), client, found.Certificates)
		if err != nil {
			return err
		}
		if output.value == "json" {
			err = printJSON(cmd.OutOrStdout(), results)
		} else {
			printImport(cmd.OutOrStdout(), results)
		}
		if unused := countResults(results, api.ImportUnused); unused > 0 {
			return fmt.Errorf(
				"%s not imported: add the names to a route or give a route tls_ask, and run the command again",
				prose.Count(unused, "name"),
			)
		}
		return err
	})
}

// importCertificates returns the best result for each name, ordered by name.
func importCertificates(
	ctx context.Context,
	client *api.Client,
	all []api.CertificateWithKey,
) ([]api.ImportedCertificate, error) {
	ranks := []string{api.ImportInvalid, api.ImportUnused, api.ImportKept, api.ImportDone}
	byName := map[string]api.ImportedCertificate{}
	sent := 0
	for batch := range slices.Chunk(all, importBatch) {
		results, err := client.ImportCertificates(ctx, batch)
		if err != nil && sent > 0 {
			return nil, fmt.Errorf("the import has stopped after %d of %d certificates, and can be repeated: %w",
				sent, len(all), err)
		}
		if err != nil {
			return nil, err
		}
		for _, r := range results {
			if slices.Index(ranks, r.Result) >= slices.Index(ranks, byName[r.Name].Result) {
				byName[r.Name] = r
			}
		}
		sent += len(batch)
	}
	results := []api.ImportedCertificate{}
	for _, name := range slices.Sorted(maps.Keys(byName)) {
		results = append(results, byName[name])
	}
	return results, nil
}

func printImport(w io.Writer, results []api.ImportedCertificate) {
	for _, r := range results {
		switch r.Result {
		case api.ImportInvalid:
			printf(w, "skipped %s: its certificate has expired or is not valid yet\n", r.Name)
		case api.ImportUnused:
			printf(w, "skipped %s: neither a route nor --tls gets a certificate for this name\n", r.Name)
		}
	}
	imported := countResults(results, api.ImportDone)
	kept := countResults(results, api.ImportKept)
	printf(w, "%s: %d imported, %d already up to date, %d skipped\n",
		prose.Count(len(results), "name"), imported, kept, len(results)-imported-kept)
}

func countResults(results []api.ImportedCertificate, result string) (n int) {
	for _, r := range results {
		if r.Result == result {
			n++
		}
	}
	return n
}
