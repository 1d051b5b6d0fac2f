// Package programs builds the programs that tests run as processes. Its own tests check what
// the five programs link, and that every file that names a version agrees with the others.
package programs
