// Package rig runs the processes of tests and breaks them: it starts nodes, endpoints and
// clients, kills and freezes processes, and cuts network namespaces off from each other.
// Tests of internal/testing/e2e and scenarios of scripts/chaos say what must hold meanwhile.
package rig
