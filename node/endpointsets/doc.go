// Package endpointsets manages the endpoint sets on a node. It saves them, and lets the admin API
// change them. The replicated state is in package internal/state/endpointset.
package endpointsets
