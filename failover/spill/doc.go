// Package spill limits the requests that are moved to a region, so that they use only its spare capacity.
//
// A request is moved unless it goes to the node's home region, which serves the node while all regions are healthy.
// Moves decides which regions get moved requests, and returns a Gate for each region. The node that connects to the
// endpoints then decides with a Limit, which follows the region's own requests and refuses moved requests when those
// suffer. Read moves.go, limit.go and state.go first. failover/DESIGN.md explains the choice of method.
//
// The package does not read the clock. It takes the time as an argument.
package spill
