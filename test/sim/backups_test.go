package sim

import (
	"math/rand/v2"
	"net/http"
	"slices"
	"time"
)

// backupsRule checks that a backup gets requests only while no endpoint before it in its region works, and that a node
// uses the backups of its region before another region. Each region has at most one endpoint that is no backup, so
// the rule leaves the nodes no choice.
func backupsRule(tr *traffic, r *rand.Rand) rule {
	var result rule
	v := drawService(r, "spared", tr.shape)
	v.checked = true
	u := tr.addService(&result.objects, v)
	order := r.Perm(len(tr.servers)) // the indexes of the servers, in the order of the route file
	hasEndpoint := map[int]bool{}    // by region
	for i, server := range order {
		region := tr.shape.servers[server].region
		u.Endpoints[i] = tr.servers[server].endpoint()
		u.Endpoints[i].Backup = hasEndpoint[region]
		hasEndpoint[region] = true
	}
	tr.log.logf("the endpoints of spared are the servers %v", order)
	result.start = func() {
		tr.repeat(r, time.Second, func(r *rand.Rand) {
			node, ok := tr.servingNode(r)
			if !ok {
				return
			}
			tr.clients.Go(func() {
				x := tr.send(v.request(node))
				tr.judgeFailover(v, x)
				tr.judgeBackups(v, x, order)
			})
		})
	}
	return result
}

func (tr *traffic) judgeBackups(v *service, x *exchange, order []int) {
	if x.status != http.StatusOK {
		return
	}
	_, hasWay := tr.model.workingWay(x, v.ways(tr.shape, x.node), recovery)
	if !tr.judges("backups", x.began, when(!tr.servedThroughout(x), notServing), when(!hasWay, "no endpoint had been reachable")) {
		return
	}
	home, used := tr.shape.nodes[x.node].region, tr.shape.servers[x.server].region
	before := order[:slices.Index(order, x.server)]
	for _, w := range v.ways(tr.shape, x.node) {
		region := tr.shape.servers[w.server].region
		if _, ok := tr.model.workingWay(x, []way{w}, recovery); ok && region == used && slices.Contains(before, w.server) {
			tr.broken("backups", x, "%s comes before it, and n%d could reach it", tr.shape.servers[w.server].ip, w.gateway+1)
			return
		}
		if _, ok := tr.model.workingWay(x, []way{w}, keyReturn); ok && region == home && used != home && !tr.hadLocalFault(x, home) {
			tr.broken("backups", x, "it left the region, although %s was healthy", tr.shape.servers[w.server].ip)
			return
		}
	}
}

// hadLocalFault reports whether a server of a region failed during a request, or within the detection time before it. The
// retry of such a request may go to another region.
func (tr *traffic) hadLocalFault(x *exchange, region int) bool {
	var local []way
	for server, p := range tr.shape.servers {
		if p.region == region {
			local = append(local, way{node: x.node, gateway: x.node, server: server})
		}
	}
	return tr.model.isDetecting(x, local)
}
