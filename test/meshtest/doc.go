// Package meshtest simulates the network between the nodes of a test, in memory. It can
// lose, delay, repeat and block packets and streams, and works with the virtual clock of
// testing/synctest.
//
// Known problems with synctest bubbles:
//
//   - fasthttp starts a goroutine that never ends at its first response with a date:
//     call new(fasthttp.ResponseHeader).Header() in TestMain, outside every bubble.
//   - fasthttp pools timers for the whole process, so a client with MaxConnWaitTimeout
//     works in one bubble only.
//   - A goroutine that waits for a sync.Mutex does not count as idle. So code that holds
//     a mutex during a sleep, a dial or a write to a stream stops the clock.
//   - The race detector can crash when two processors run timers of a bubble, so tests that
//     import this package have one processor with it (race.go).
//   - memberlist's own MockTransport blocks forever when a peer has shut down; this
//     network drops the packets.
package meshtest
