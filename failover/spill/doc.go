// Package spill limits the requests that a node moves to a region, so that they cannot overload it.
//
// A request is moved unless it goes to the node's home region, which serves the node while all regions are healthy.
// Moves decides which regions get moved requests, and returns a Gate for each region. Behind a gate is a Limit, which
// is an adaptive concurrency limit. It is open until the moved requests wait in a queue or fail. It then falls until
// that stops, and rises again. Read moves.go and control.go first. failover/DESIGN.md explains the choice of method.
//
// The package does not read the clock. It takes the time as an argument.
package spill
