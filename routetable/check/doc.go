// Package check provides the validation rules that many fields of a route file share: the maximum
// lengths of lists, and the syntax of hosts, paths, headers, networks and origins.
package check
