// Package status reports on a node: its metrics, recent requests and traces. It may read all other parts.
package status
