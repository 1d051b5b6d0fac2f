// Package quota enforces rate limits and concurrency limits over all nodes of a mesh,
// without a central store.
//
// A key is the hash of a limit and of the client, tenant or other subject that it counts. Each
// key has a home node, chosen by rendezvous hashing over the live nodes. The home keeps
// the key's one token bucket, the pool. A node that uses the key reports to the home
// what it has admitted and how high its demand is. The home answers with a lease: some
// tokens now, and a rate, for 1.5 seconds. So a node decides almost every request from
// its own memory. Only a limit that is too small to split, or nearly used up, lets a request wait for one
// round trip to the home.
//
// Leased tokens leave the pool, and unused ones return with the next report. If a node
// admitted more than it had leased, the pool goes into debt, which later leases repay.
// Counters only grow, so a lost, late or repeated report never creates tokens. When a key
// gets a new home, the old home hands its count over. While nodes are unreachable, each side
// of the partition uses only its part of the limit. After a minute, a side with at least half
// of the nodes uses the whole limit again.
//
// The package keeps no clock, starts no goroutine and opens no socket. The caller passes
// in the time and the datagrams that arrive, and sends what Poll returns. The time may
// come from any monotonic clock, and need not agree between nodes.
//
// DESIGN.md explains the algorithm, starting from what happens to a count when its home restarts.
// The prefix of a file names its subject. In reading order:
//
//	limit, key, decision   limits, their keys, and the outcome of a request
//	month*                 the keys, leases and times of monthly quotas, and how they follow the ledger
//	engine*, params        Engine and Poll; the settings and the main constants
//	node_*                 a key at a node that uses it: Take, its lease, its reports, waiting requests
//	home*                  a key at its home: the pools, their phases, and the answers to reports
//	members*               the member list, which node is the home of a key, and pings
//	move_*                 how a count reaches a new home, and what happens if it is lost in a crash
//	records*               the saved counts of long quotas, and resets
//	slots_*                concurrency limits, at a node (slotLease) and at the home (slotPool)
//	calls_*                requests with a cost, which the home decides one by one
//	messages_*             the meanings of the messages, and how they are received and sent
//	wheel                  the timers
//	headers                response headers
//	status, shortage       the status for operators
//
// Package peers keeps what is known about the other nodes. Package wire turns
// messages into bytes.
package quota
