package main

import (
	"io"
	"slices"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/text/prose"
)

// printEnvoyTrouble prints the Envoys that are stale, and the nodes whose Envoys are unknown.
func printEnvoyTrouble(w io.Writer, all api.Envoys) {
	const most = 10 // the JSON output has all of them
	stale := slices.DeleteFunc(slices.Clone(all.Envoys), func(e api.Envoy) bool { return e.Stale == "" })
	for _, e := range stale[:min(len(stale), most)] {
		printf(w, "TROUBLE\t%s is stale: it %s\n", e.Text(), e.Stale)
	}
	if len(stale) > most {
		printf(w, "TROUBLE\t%s\n", prose.Count(len(stale)-most, "more stale Envoy"))
	}
	for _, u := range all.Unanswered {
		printf(w, "TROUBLE\tthe Envoys of %s are unknown: %s\n", u.Node, u.Reason)
	}
}
