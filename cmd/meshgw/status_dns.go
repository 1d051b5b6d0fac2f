package main

import (
	"fmt"
	"io"
	"strings"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/text/prose"
)

// printDNS prints the addresses from which the answers for the zone's own name are drawn.
func printDNS(w io.Writer, zone *api.DNS) {
	if zone == nil {
		return
	}
	if len(zone.Answers) == 0 {
		printf(w, "dns\t%s has no addresses\n", zone.Zone)
	}
	for _, a := range zone.Answers {
		if a.Name != zone.Zone {
			continue
		}
		source := fmt.Sprintf("%s in %s", prose.Count(a.Nodes, "serving node"), a.Region)
		if a.Fallback {
			source = "all known nodes, because none is serving"
		}
		printf(w, "dns\t%s %s %s (%s)\n", a.Name, a.Type, strings.Join(a.Addresses, " "), source)
	}
}
