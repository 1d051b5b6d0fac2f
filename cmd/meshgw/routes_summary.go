package main

import (
	"io"

	"github.com/meshgw/meshgw/api"
)

// maxSummaryLines is how many changes a summary lists one by one.
const maxSummaryLines = 20

// printSummary is printApplied without the differences. It groups a large change by operation and kind of object.
func printSummary(w io.Writer, a api.Applied) error {
	var groups []api.Change // in the order of their first change
	names := map[api.Change][]string{}
	for _, c := range a.Changes {
		group := api.Change{Op: c.Op, Kind: c.Kind}
		if len(a.Changes) <= maxSummaryLines {
			group.Name = c.Name
		}
		if names[group] == nil {
			groups = append(groups, group)
		}
		names[group] = append(names[group], c.Name)
	}
	for _, group := range groups {
		printf(w, "%s %s %s\n", group.Op, group.Kind, firstFew(names[group]))
	}
	printOutcome(w, a)
	return nil
}
