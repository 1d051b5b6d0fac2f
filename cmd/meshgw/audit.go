package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/cmd/internal/cli"
)

// shownObjects is how many objects of a record fit into a line of the table.
const shownObjects = 3

func auditCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "audit",
		Short: "List who has changed or exported what",
		Long: `Lists the audit log of the whole mesh, newest first. It has the requests for changes,
the backups and exports, and the reads of hidden values of the last 90 days.

The command exits with 1 if records may be missing, because a member is unreachable or
keeps no audit log. It still prints the records that it has found.`,
		Example: `  meshgw audit --since 7d --by oncall
  meshgw audit --object tenant/acme -o json`,
		Args: cli.NoArgs,
	}
	var q api.AuditQuery
	flags := cmd.Flags()
	since := flags.Duration("since", 0, "list only the records within this `DURATION`, such as 7d")
	flags.StringVar(&q.By, "by", "", "list only the records of the token or rule with this `NAME`, or of RULE:SUB")
	flags.StringVar(&q.Object, "object", "", "list only the records of this `KIND/NAME`, or of all objects of a KIND")
	limit := flags.Int("limit", 0, "list only the newest `N` records")
	output := addOutputFlag(cmd, "text", "json")
	return withClient(cmd, func(client *api.Client, _ []string) error {
		q.Since = *since
		if err := checkAuditFlags(cmd, q, *limit); err != nil {
			return err
		}
		list, err := readAudit(cmd.Context(), client, q, *limit)
		if p, ok := errors.AsType[*api.Problem](err); ok && p.Status == http.StatusBadRequest {
			return fmt.Errorf("%w: %w", errUsage, err)
		} else if err != nil {
			return err
		}
		return cmp.Or(show(cmd.OutOrStdout(), output.value, list, printAudit), checkAuditComplete(list))
	})
}

// checkAuditFlags keeps a script's empty variable from selecting all records.
func checkAuditFlags(cmd *cobra.Command, q api.AuditQuery, limit int) error {
	switch given := cmd.Flags().Changed; {
	case given("by") && q.By == "":
		return fmt.Errorf("%w: --by is empty; leave it out to select all callers", errUsage)
	case given("object") && q.Object == "":
		return fmt.Errorf("%w: --object is empty; leave it out to select all objects", errUsage)
	case given("since") && q.Since <= 0:
		return fmt.Errorf("%w: --since must be above zero", errUsage)
	case given("limit") && limit <= 0:
		return fmt.Errorf("%w: --limit must be above zero", errUsage)
	}
	return nil
}

// readAudit joins the pages of a list, up to limit records. Zero means no limit.
func readAudit(ctx context.Context, client *api.Client, q api.AuditQuery, limit int) (api.AuditPage, error) {
	list := api.AuditPage{Records: []api.AuditRecord{}}
	for {
		q.Limit = api.MaxAuditPage
		if limit > 0 {
			q.Limit = min(q.Limit, limit-len(list.Records))
		}
		page, err := client.Audit(ctx, q)
		if err != nil {
			return list, err
		}
		page.Records = append(list.Records, page.Records...)
		if list.Incomplete { // the earlier pages may lack records even if all nodes have answered now
			page.Incomplete = true
			page.Unanswered = list.Unanswered
		}
		list = page
		if list.Next == "" || (limit > 0 && len(list.Records) >= limit) {
			return list, nil
		}
		q.After = list.Next
	}
}

func printAudit(w io.Writer, list api.AuditPage) error {
	local := func(t time.Time) string { return t.Local().Format(time.DateTime) }
	t := newTable(w)
	if len(list.Records) == 0 {
		printf(t, "no records\n")
	} else {
		printf(t, "TIME\tNODE\tCALLER\tTOKEN\tROLE\tADDRESS\tCALL\tSTATUS\tOBJECTS\n")
	}
	for _, r := range list.Records {
		printf(t, "%s\t%s\t%s\t%s\t%s\t%s\t%s\t%d\t%s\n", local(r.Time), r.Node, r.Caller, orDash(r.TokenID),
			r.Role, r.Address, r.Call, r.Status, orDash(describeAuditObjects(r)))
	}
	if err := t.Flush(); err != nil {
		return err
	}
	printf(w, "\nThe log begins at %s.\n", local(list.Begins))
	for _, role := range slices.Sorted(maps.Keys(list.BeginsByRole)) {
		printf(w, "For the role %s, it begins at %s, because newer records have replaced the earlier records.\n",
			role, local(list.BeginsByRole[role]))
	}
	return nil
}

func describeAuditObjects(r api.AuditRecord) string {
	shown := r.Objects[:min(len(r.Objects), shownObjects)]
	text := strings.Join(shown, ", ")
	if more := len(r.Objects) - len(shown) + r.MoreObjects; more > 0 {
		text += fmt.Sprintf(" and %d more", more)
	}
	return text
}

// checkAuditComplete keeps a script from relying on a list that may lack records.
func checkAuditComplete(list api.AuditPage) error {
	if !list.Incomplete {
		return nil
	}
	var reasons []string
	for _, u := range list.Unanswered {
		reasons = append(reasons, u.Node+": "+u.Reason)
	}
	return fmt.Errorf("the list is incomplete: %s", strings.Join(reasons, "; "))
}
