// Package node assembles a gateway from its parts, and starts and stops them in order. It is
// the only package that imports all others.
//
// gateway (gateway.go) is a running node. It has
//
//   - the table of replicated states (states.go)
//   - its ports (listen.go, tablelisteners.go, addresses.go) and its machine (environment.go)
//   - the report that it sends to the mesh (report.go, load.go), and the exchange of endpoint
//     health (healthexchange.go)
//   - its availability: how it gets ready (ready.go, tablediscovery.go), sheds load (shed.go) and
//     drains (drain.go, rotation.go)
//   - what connects the packages below node to gossip (limitmesh.go, trials.go, automatictls.go)
//
// gateway itself only creates and connects these parts. Node (node.go) adds what only the admin API needs,
// in one file for each part of the API, such as status.go, doctor.go and requests.go.
package node
