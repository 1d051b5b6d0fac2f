// Package datadir stores the files that a node needs after a restart. Files but notes are replaced
// by rename, and damaged ones are set aside with a message: none keeps a node from starting.
//
//   - identity.json: the node's id, its name, how often it has started
//   - peers.json: where to look for the mesh
//   - routes.snapshot, routes.snapshot.previous: the route table with its history, and the version
//     before in case the newest file is damaged
//   - routes.snapshot.served: the last table that served for a minute, with which a node starts if a
//     newer one ends its process
//   - taking.json: which table the node has taken up, and how far it came
//   - source.json: what was last applied from the route file
//   - lost-N.json: objects that a merge had to drop
//   - bans.snapshot, limits.snapshot: banned clients; what was used of limits per hour and day
//   - node-limits.snapshot: what was used of such limits with scope node
//   - endpoint-sets.snapshot, secrets.snapshot: what programs have written; secrets are encrypted
//   - maintenance.snapshot: the hosts in maintenance mode
//   - on-demand.snapshot: which upstreams the mesh has stopped
//   - secrets.snapshot.locked: secrets whose gossip key is no longer in the keyring
//   - certificates.snapshot: certificates by ACME with their keys, encrypted if there is a keyring
//   - sealed.json: how much each gossip key has encrypted
//   - jwks-*.json: public keys last fetched from issuers
//   - admin.token: lets commands on this machine in, if the admin port has tokens; until the process ends
//   - crash.txt, crash.txt.previous: the output of a crash
//   - lock: held by the process that uses the directory
package datadir
