// Package rig runs processes for tests and injects faults. It starts nodes, endpoints and clients,
// kills and freezes processes, and partitions network namespaces. The assertions are in the tests of
// test/e2e and in the scenarios of scripts/chaos.
package rig
