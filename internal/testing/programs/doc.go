// Package programs has only tests. They check what the four programs link, and that every
// file that names a version agrees with the others.
package programs
