// Package logs writes the log of a node with zerolog, as JSON lines or in a readable form
// for a terminal.
//
// Logging never blocks. Lines are copied to a buffer in memory (appendbuffer.go), and a
// goroutine writes it out in batches (writer.go). If the buffer is full, lines are
// dropped and counted. Requests and events have separate buffers, so that many requests
// cannot displace events. Lines of different kinds can therefore be out of order by some
// milliseconds.
//
// logfile.go appends to a file that another program rotates.
package logs
