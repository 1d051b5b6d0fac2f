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
// Counters only grow, so a lost, late or repeated report never creates tokens. While
// nodes are unreachable, each side of the partition uses only its part of the limit. After a minute,
// a side with at least half of the nodes uses the whole limit again.
//
// The package keeps no clock, starts no goroutine and opens no socket. The caller passes
// in the time and the datagrams that arrive, and sends what Poll returns. The time may
// come from any monotonic clock, and need not agree between nodes.
//
// The files, in reading order:
//
//	limit, key, decision, params   limits, their keys, the outcome of a request, settings
//	engine, take, poll, receive    Engine: a node's part in all limits; requests; timers; messages
//	lease, report, demand          a key at a node that uses it: tokens, and what it reports
//	homes, home, grant, audit      a key at its home: reports in, leases out
//	usedup, inquiry                when a key counts as used up; what a home asks other nodes
//	watch                          how the home of a busy limit notices nodes that are cut off
//	ping                           signs of life, which also measure round trips
//	crashes                        how all nodes learn of a crash that one of them has found
//	census                         how a node that joins during a partition learns of the other side
//	slots, slothome, standing      concurrency limits at a node and at the home; standing shares
//	holdings                       how successors and new homes learn which slots are in use
//	offer                          how free slots reach the requests that wait for them
//	queue, spare                   queues of concurrency limits
//	call, callhome, overdraft      calls of Envoy's rate limit service and reservations, which the home decides one by one
//	heldcall                       calls that wait until a new home knows what their key has used
//	movenotice                     requests whose count is still moving at the end of their wait
//	nowait                         first requests and calls for limits whose requests may not wait
//	ahead                          requests of large, slow limits that are admitted before the home answers
//	latecall                       calls that both a node and its home have counted
//	reset                          how an operator gives a key its whole burst again
//	refund                         refunds that the records of former homes do not show
//	membership, handover, record   which node is the home of a key, and what moves when that changes
//	arrival                        how a handover is charged once, or passed on
//	early                          datagrams that arrive before their sender is known
//	outbox                         messages, and their order when traffic is limited
//	waitqueue                      requests that wait for the home
//	account, local                 costs that are charged after a request; saved counts of limits with scope node
//	table, index, scratch, bucket  storage, and the token bucket
//	headers, status, meter         response headers, and the status for operators
//
// Package wire encodes the messages, and package wheel provides the timers.
//
// DESIGN.md explains the algorithm and its invariants.
package quota
