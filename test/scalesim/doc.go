// Package scalesim tests scale to zero with whole nodes, in virtual time. Its scheduler stops and starts a service in
// the ways that Docker, Kubernetes and port forwarders do. It also tests gather under
// a concurrency limit.
package scalesim
