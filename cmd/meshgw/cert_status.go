package main

import (
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/meshgw/meshgw/api"
)

func certStatusCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "status NAME",
		Short: "Show the state of the ACME certificate of one name",
		Long: `status shows whether a host name has a certificate, why the last request to the CA has
failed, and when the next request is due. The state is valid, waiting, failed or refused.

It exits with 1 only if the mesh does not know the name, or if the node cannot be asked.`,
		Example: "  meshgw cert status shop.customer.example\n  meshgw cert status shop.customer.example -o json",
		Args:    cobra.ExactArgs(1),
	}
	return withCertificateStatus(cmd, func(client *api.Client, name string) (api.CertificateStatus, error) {
		return client.CertificateStatus(cmd.Context(), name)
	})
}

func certRetryCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "retry NAME",
		Short: "Request the ACME certificate of one name again now",
		Long: `retry ends the wait after a failed request, for example when a customer has fixed a DNS
record. A customer's domain needs no handshake for this, but the application must allow it.
A rate limit of the CA and --acme-new-names still apply. A valid certificate whose renewal
has not failed stays as it is.

retry does not wait for the CA. Use 'meshgw cert status' to see the result.`,
		Example: "  meshgw cert retry shop.customer.example",
		Args:    cobra.ExactArgs(1),
	}
	return withCertificateStatus(cmd, func(client *api.Client, name string) (api.CertificateStatus, error) {
		return client.RetryCertificate(cmd.Context(), name)
	})
}

// withCertificateStatus makes cmd print what call returns for the name in its argument.
func withCertificateStatus(
	cmd *cobra.Command,
	call func(client *api.Client, name string) (api.CertificateStatus, error),
) *cobra.Command {
	output := addOutputFlag(cmd, "text", "json")
	return withClient(cmd, func(client *api.Client, args []string) error {
		if strings.Trim(args[0], ".") == "" {
			return fmt.Errorf("%w: %q is not a host name", errUsage, args[0])
		}
		status, err := call(client, args[0])
		if err != nil {
			return err
		}
		if output.value == "json" {
			return printJSON(cmd.OutOrStdout(), status)
		}
		return printCertificateStatus(cmd.OutOrStdout(), status)
	})
}

func printCertificateStatus(w io.Writer, s api.CertificateStatus) error {
	next := timeOrEmpty(s.NextAttempt)
	switch {
	case s.Ordering:
		next = "in progress"
	case next == "" && s.OnDemand:
		next = "after a handshake, or meshgw cert retry"
	}
	table := newTable(w)
	for _, row := range [][2]string{
		{"name", s.Name},
		{"state", s.State},
		{"valid until", timeOrEmpty(s.Until)},
		{"node", s.Node},
		{"last attempt", timeOrEmpty(s.LastAttempt)},
		{"problem", s.Problem},
		{"next attempt", next},
	} {
		if row[1] != "" {
			printf(table, "%s\t%s\n", row[0], row[1])
		}
	}
	return table.Flush()
}

func timeOrEmpty(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return t.UTC().Format(time.DateTime) + " UTC"
}
