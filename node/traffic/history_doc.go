// Package history keeps a node's request statistics for the last hour, in steps of 30 s and in bounded
// memory.
package traffic
