// Package telemetry keeps data about a node's recent requests in memory.
//
// Ring holds the records of individual requests, by request ID (record.go, ring.go), and searches them
// (search.go). Traffic counts the
// requests of each route, with their latencies, statuses and sizes (traffic.go), and compares them with
// a baseline (baseline.go, trends.go). It stores latencies in a Sketch, which is a histogram that can be merged
// across nodes. Lines holds the last lines of the event log.
package telemetry
