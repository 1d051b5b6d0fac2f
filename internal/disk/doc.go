// Package disk has the calls that wait for a disk, in a form that lets other goroutines run meanwhile.
//
// A goroutine keeps its processor during a system call, until the runtime's monitor notices that: after up to 20 ms. A node
// with one processor would serve no request for so long.
package disk
