// Package endpointsets manages the endpoint sets on a node. It saves them, and lets the admin API
// change them. The replicated state is in package routetable/endpointset.
package endpointsets
