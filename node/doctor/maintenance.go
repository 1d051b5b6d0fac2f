package doctor

import (
	"fmt"
	"slices"

	"github.com/meshgw/meshgw/api"
)

func (r Survey) hostsInMaintenance() groups[string] {
	return grouped(r, func(a NodeReport) []string { return a.Maintenance })
}

// maintenance notes the hosts in maintenance mode, in one note. They are no findings, because an operator has asked for them.
func (r Survey) maintenance() []api.Finding {
	hosts := r.hostsInMaintenance()
	if len(hosts.keys) == 0 {
		return nil
	}
	state := verb(len(hosts.keys), " is in maintenance mode: its", " are in maintenance mode: their")
	return []api.Finding{{
		Code:  "maintenance",
		What:  joinSome(hosts.keys) + state + " clients get 503",
		Nodes: r.nodesWhere(func(a NodeReport) bool { return len(a.Maintenance) > 0 }),
		Next:  showStatus,
	}}
}

// partialMaintenance reports the nodes that serve a host which other nodes have in maintenance mode.
func (r Survey) partialMaintenance() (all []api.Finding) {
	hosts := r.hostsInMaintenance()
	for _, host := range hosts.keys {
		if len(hosts.nodes[host]) == len(r.Answers) {
			continue
		}
		serving := r.nodesWhere(func(a NodeReport) bool { return !slices.Contains(a.Maintenance, host) })
		const format = "%s is in maintenance mode, but not at %s. A node lacks the last change"
		all = append(all, api.Finding{
			Code:  "maintenance_partial",
			What:  fmt.Sprintf(format, host, joinSome(serving)),
			Next:  showStatus,
			Nodes: serving,
		})
	}
	return all
}
