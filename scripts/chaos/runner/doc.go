//go:build linux

// Command runner injects faults into meshes of real processes, and measures their effect on
// clients.
//
// A scenario is a file in scripts/chaos/scenarios. It has one step on each line, followed by the files that it
// uses, each after a line "-- NAME --". Every node and endpoint is a process in its own network
// namespace, which package rig starts and breaks. The command therefore needs root, iproute2 and
// nftables.
//
//	scripts/chaos/run --list
//	scripts/chaos/run node-kill one-way-cut
//
// scripts/chaos/run --help lists the steps. In a scenario's files, $NAME is the address of the node or
// endpoint NAME.
package main
