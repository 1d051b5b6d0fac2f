// Package scalesim tests scale to zero with whole nodes, in virtual time. Its scheduler stops and starts a service in
// the ways that Docker, Kubernetes and port forwarders do.
package scalesim
