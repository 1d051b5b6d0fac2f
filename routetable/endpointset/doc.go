// Package endpointset keeps named sets of endpoints, which are written by controllers such as
// meshgw-kubernetes. An upstream refers to a set by name, and uses the set's current addresses. Every
// node has all sets. Each region has its own part of a set, so controllers in several regions can use
// the same name.
//
// set.go defines one region's part and its encoding, and sets.go is the replicated state.
//
// The package is pure: it takes the current time as an argument, and sends nothing itself.
package endpointset
