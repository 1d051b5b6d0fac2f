// Package check provides the validation rules that many fields of a route file share: the maximum
// lengths of lists, and the syntax of hosts, paths, headers, networks and origins.
//
// It also names the response headers that control caches, for both validation and the data plane.
package check
