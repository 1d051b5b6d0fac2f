// Package machine reports the resources that this process uses and may use: CPU, memory, file
// descriptors and addresses. It also notifies systemd of the node's state.
package machine
