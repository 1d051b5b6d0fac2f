// Package discovery resolves endpoints through DNS. Hosts tracks the addresses of all host names in the
// route table, SRV tracks the endpoints behind SRV names, and Resolver tracks the addresses of a single
// host name.
//
// Lookups run in the background, so requests do not wait for DNS. If a lookup fails, the last good
// result stays in use.
package discovery
