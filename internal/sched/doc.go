// Package sched works with Go's scheduler to keep requests fast on a busy node.
//
// background.go gives requests priority over a large route change. A Pacer (pacing.go) starts requests in batches, and
// a pollWaiter (netpoll.go) waits until the scheduler has polled the network. GrowStack (stack.go) prepares the stack
// of a short-lived goroutine.
package sched
