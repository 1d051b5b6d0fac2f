// Package api defines the types of a node's admin API, and provides a client for it.
//
// client.go contains the client, and most other files contain the types and calls for one subject. The
// JSON names are part of the public API: within /v1, fields are added but never renamed or removed. The
// package imports no other meshgw package, so that programs that use it stay small.
package api
