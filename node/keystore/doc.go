// Package keystore loads a node's keys and certificates, and refreshes them while the node runs. Store holds the keys
// and passwords that authenticate clients, which come from files and URLs. MeshTLS holds the certificates for
// connections between nodes.
//
// certificatefiles.go and initialkeyring.go follow the files from which a node reads its certificates and its first
// gossip keys. Another program, such as a kubelet, may replace these files while the node runs.
package keystore
