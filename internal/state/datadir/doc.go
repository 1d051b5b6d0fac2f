// Package datadir stores the files that a node needs after a restart. Every file except manifest.json, taking.json and
// the two journals is replaced atomically by a rename. A damaged file is set aside and logged, so it never keeps a node
// from starting. The data directory has these files:
//
//   - manifest.json: the number of the last migration, which keeps earlier releases out, and what the
//     directory must have
//   - identity.json: the node's id, its name, how often it has started
//   - mesh.snapshot: whether the node has all data of its mesh, and the ID of that mesh
//   - peers.json: the peers that the node tries to join
//   - routes.snapshot, routes.snapshot.previous: the route table with its history, and a copy
//     in case the first file is damaged
//   - routes.snapshot.served: the last table that served for a minute, with which a node starts if a
//     newer table crashes it
//   - taking.json: which table the node is loading, and how far it got
//   - source.json: what was last applied from the route file
//   - lost-N.json: objects that a merge had to drop
//   - bans.snapshot, limits.snapshot: banned clients, and the usage of hourly and daily limits
//   - ledger.snapshot, ledger.journal.snapshot: the usage of monthly quotas, and its later changes
//   - ledger.secret.snapshot: a copy of the secret that the ledger's keys are hashed with
//   - headings.snapshot, headings/N.snapshot: what the ledger's counts mean, 1,024 headings in each file
//   - statements/YYYY-MM.snapshot: the statements of a month that the ledger has dropped
//   - statements.snapshot: those of all such months, from a restore until the next start
//   - statement-indexes/*: a copy of each such month in the order of its tenants, which is built again if it is lost
//   - node-limits.snapshot: the usage of all such limits with scope node
//   - endpoint-sets.snapshot, secrets.snapshot: endpoint sets, and encrypted secrets
//   - tenants.snapshot, tenants/N.snapshot: the stored tenants and the hashes of their keys, 512 entries in
//     each file
//   - tenants.pending.snapshot: an acknowledged change of tenants, until those files have it
//   - tenants.seen.snapshot: the writes of tenants that the node has seen, so that removals stay removed
//   - admin-tokens.snapshot: the hashes of stored admin tokens, the rules for identity providers, and revocations
//   - audit.snapshot, audit/N.snapshot: the records of the audit log, 512 in each file
//   - audit.journal.snapshot: the node's latest records, until those files have them
//   - maintenance.snapshot: the hosts in maintenance mode
//   - region-drains.snapshot: the regions that an operator has taken out of use
//   - endpoint-drains.snapshot: the endpoints that an operator has taken out of use
//   - cache-purges.snapshot: the cache purges of the last day
//   - login-keys.snapshot: the keys of login cookies, encrypted with the gossip key
//   - logouts.snapshot: the logins that have ended
//   - on-demand.snapshot: which upstreams the mesh has stopped
//   - secrets.snapshot.locked: secrets whose gossip key is no longer in the keyring
//   - certificates.snapshot, certificates/N.snapshot: ACME certificates with their keys, about 60 in each
//     file, encrypted if there is a keyring
//   - certificates.pending.snapshot: an acknowledged change of certificates, until those files have it
//   - enrollment.snapshot: the key of the mesh CA, the pinned keys of all nodes and this node's join
//     tokens, encrypted with the gossip key
//   - keyring.json, mesh-*.pem, external-ca.pem: the credentials that meshgw init or meshgw join created
//   - membership.json: the name, region and seeds with which the node has joined its mesh
//   - join.json: the progress of meshgw join, so that the command can be repeated
//   - restart-pending: exists while the node runs with settings that meshgw init or meshgw join has changed
//   - retired-keys.snapshot: the fingerprints of the gossip keys that the mesh has stopped using
//   - last-backup.json: when the node last made a backup
//   - drain.json: exists while the node stays drained across restarts
//   - sealed.json: how much each gossip key has encrypted
//   - http3-reset.json: the key with which the node ends the HTTP/3 connections of an earlier process
//   - findings.json: the problems that the doctor found in the last day
//   - envoys.json: the Envoys that commands wait for
//   - jwks-*.json: public keys last fetched from issuers
//   - admin.token: the token for local commands; valid until the process ends
//   - crash.txt, crash.txt.previous: the output of a crash
//   - lock: held by the process that uses the directory
package datadir
