// Package admin serves a node's admin port with net/http: the admin API, the health probes, the metrics
// and the status page.
//
// calls.go has the table of calls, and router.go serves it. requireAuth in auth.go checks every request. If the node has admin tokens,
// every client needs a token. Otherwise only programs on the node's own machine are allowed.
// broadcaster.go collects events for streams, and for the polls of the status page (poll.go), whose files are in ui.
//
// The package reaches the node only through the interfaces Node and Routes, all of whose methods are required.
package admin
