// Package credentials loads a node's keys and certificates, and refreshes them while the node runs.
// Store holds the keys and passwords that authenticate clients, which come from files and URLs. MeshTLS
// holds the certificates for connections between nodes.
package keystore
