package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"unicode"

	"github.com/spf13/cobra"

	"github.com/meshgw/meshgw/api"
)

func explainCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "explain [METHOD] URL",
		Short: "Show which route matches a request, and why",
		Long: `explain also lists routes that almost match. It exits with 1 if no route matches. With
--mesh it queries all nodes, and also exits with 1 if their results differ or a node
does not respond. The default METHOD is GET.

With --tenant it shows the tenant's upstream and regions, or why the route rejects the
tenant. It exits with 1 if there is no such tenant. With --model it shows the upstreams
of a language model, in the order in which a request tries them.`,
		Example: `  meshgw routes explain http://api.example.com/v1/orders -H "x-beta: 1"
  meshgw routes explain GET http://api.example.com/v1/orders --mesh
  meshgw routes explain GET /v1/orders --client 192.0.2.7
  meshgw routes explain GET /v1/orders --tenant acme --mesh
  meshgw routes explain POST /v1/chat/completions --tenant acme --model large-1`,
		Args: explainArgs,
	}
	output := addOutputFlag(cmd, "text", "json")
	headers := cmd.Flags().StringArrayP("header", "H", nil, "request header, as `\"NAME: VALUE\"`; may be repeated")
	from := cmd.Flags().String("client", "",
		"client `ADDRESS`, for routes that match on client_ip, and to decide during a trial which route table serves the request")
	tenant := cmd.Flags().String("tenant", "", "`NAME` of the request's tenant, which can choose the upstream")
	model := cmd.Flags().String("model", "", "`NAME` of the language model, for a route with by_model")
	mesh := cmd.Flags().Bool("mesh", false, "query all nodes")
	return withClient(cmd, func(client *api.Client, args []string) error {
		if len(args) == 1 {
			args = []string{http.MethodGet, args[0]}
		}
		q := api.ExplainRequest{
			Method:  args[0],
			URL:     args[1],
			Headers: *headers,
			Client:  *from,
			Tenant:  *tenant,
			Model:   *model,
		}
		if *mesh {
			return explainEverywhere(cmd.Context(), cmd.OutOrStdout(), client, q, output.value)
		}
		e, err := client.Explain(cmd.Context(), q)
		if err != nil {
			return err
		}
		err = show(cmd.OutOrStdout(), output.value, e, func(w io.Writer, e api.Explanation) error {
			printExplanation(w, e, []string{e.Node})
			return nil
		})
		return failIf(findsNothing(e), err)
	})
}

// explainArgs accepts a URL with or without a method. A single word in capitals is a method that lacks its URL.
func explainArgs(cmd *cobra.Command, args []string) error {
	if len(args) == 1 && strings.TrimFunc(args[0], unicode.IsUpper) == "" {
		return fmt.Errorf("expected a URL or a path, got only %q", args[0])
	}
	return cobra.RangeArgs(1, 2)(cmd, args)
}

func explainEverywhere(
	ctx context.Context,
	w io.Writer,
	client *api.Client,
	q api.ExplainRequest,
	format string,
) error {
	all, err := client.ExplainMesh(ctx, q)
	if err != nil {
		return err
	}
	hasFailed := !all.Agree || len(all.Unanswered) > 0 || slices.ContainsFunc(all.Answers, findsNothing)
	return failIf(hasFailed, show(w, format, all, printExplanations))
}

// findsNothing reports whether no route matches, or the tenant does not exist.
func findsNothing(e api.Explanation) bool {
	return e.Route == "" || (e.Tenant != nil && e.Tenant.Unknown)
}

// printExplanations prints each different result once, with the nodes that returned it.
func printExplanations(w io.Writer, all api.MeshExplanation) error {
	rest := all.Answers
	for len(rest) > 0 {
		first := rest[0]
		others := []api.Explanation(nil)
		var nodes []string
		for _, e := range rest {
			if e.SameAs(first) {
				nodes = append(nodes, e.Node)
			} else {
				others = append(others, e)
			}
		}
		printExplanation(w, first, nodes)
		rest = others
	}
	printUnanswered(w, all.Unanswered)
	if !all.Agree {
		printf(w, "the results of the nodes differ: see meshgw status --drift\n")
	}
	return nil
}

func printExplanation(w io.Writer, e api.Explanation, nodes []string) {
	if e.Route == "" {
		printf(w, "%s\n", cmp.Or(e.Why, "no route matches"))
	} else {
		printf(w, "route %s matches: %s\n", e.Route, e.Why)
	}
	if e.Upstream != "" {
		printf(w, "upstream %s\n", e.Upstream)
	}
	if e.Tenant != nil {
		printExplainedTenant(w, e.Tenant)
	}
	for _, n := range e.Near {
		printf(w, "almost: %s: %s\n", n.Route, nearbyReason(e.Route, n))
	}
	if e.Trial != nil {
		printf(w, "%s\n", explainedTrialText(e.Trial))
	}
	printf(w, "node %s, version %d %s\n", strings.Join(nodes, ", "), e.Version, short(e.Digest))
}

func printExplainedTenant(w io.Writer, t *api.ExplainedTenant) {
	if t.Unknown {
		printf(w, "there is no tenant %s\n", t.Name)
		return
	}
	regions := "all regions"
	if len(t.Regions) > 0 {
		regions = "only the regions " + strings.Join(t.Regions, ",")
	}
	printf(w, "tenant %s: plan %s, cell %s, %s\n", t.Name, orDash(t.Plan), orDash(t.Cell), regions)
	if t.Status != 0 {
		printf(w, "the tenant gets %d, because %s\n", t.Status, t.Why)
	}
}

// nearbyReason says why the request goes to the route winner, or to none, and not to n.
func nearbyReason(winner string, n api.NearbyRoute) string {
	reason := precedenceReason(n.Why)
	switch {
	case reason == "":
		return "needs " + n.Why
	case n.Route == winner:
		return "another entry of the route wins: " + reason
	}
	return "also matches, but " + winner + " wins: " + reason
}

// precedenceReason returns a reason for precedence as a sentence about the winner, or "" if why is
// a condition that does not hold. The API keeps its short form, which nodes compare.
func precedenceReason(why string) string {
	return map[string]string{
		"the more exact host":                         "its host is more exact",
		"the higher precedence":                       "its precedence is higher",
		"the more exact kind of path":                 "its path is more exact",
		"the longer prefix":                           "its path_prefix is longer",
		"the longer literal beginning of its pattern": "its path_regex begins with more fixed text",
		"the longer pattern":                          "its path_regex is longer",
		"a method":                                    "it names methods",
		"more headers":                                "it names more headers",
		"more query parameters":                       "it names more query parameters",
		"narrower client networks":                    "it is for fewer client addresses",
		"more cookies":                                "it names more cookies",
		"excluded paths":                              "it excludes paths",
		"the earlier creation":                        "its created is earlier, or not set",
		"the older version":                           "it was last changed in an earlier version",
		"the earlier name":                            "its name sorts first",
		"the earlier place in the route":              "it comes first",
	}[why]
}
