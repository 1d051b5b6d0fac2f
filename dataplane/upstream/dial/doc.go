// Package dial opens connections to endpoints. A Dialer checks each address before it
// connects, tries the addresses of a host name concurrently (Happy Eyeballs), and waits
// for a free file descriptor. ErrorText describes the errors for users.
package dial
