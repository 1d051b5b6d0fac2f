// Package regions examines the regions of the mesh from one node. distance.go measures the round-trip time to each
// region, links.go finds the regions that could not take over in an outage, and regions.go finds the regions that a
// route table names although they have no node.
package regions
