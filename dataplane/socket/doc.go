// Package socket is the layer between the data plane and the kernel. Conn reads and writes TCP
// connections with less overhead than package net. Other functions report what the kernel knows about a
// connection, and how many file descriptors are free. TLSClient opens TLS connections.
//
// On systems other than Linux, the package uses ordinary system calls, and reports some of these values
// as unknown. DESIGN.md explains how the data plane tunes its sockets.
package socket
