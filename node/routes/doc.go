// Package routes manages a node's route table. The type Routes replicates the table and saves it to
// disk. The table is changed through the admin API (api.go) or through a watched route file.
//
// For the watched file, read file.go first: it reads the file, has package filesync plan the change, commits that and
// saves the record. The other files are:
//
//   - follow.go has the loop, which waits for the mesh and for changes (watch.go).
//   - fileread.go reads the file and its includes.
//   - filecheck.go makes the edit, after the nodes have checked it or a trial has passed.
//   - filestate.go has the file's states, and what the operator is shown.
package routes
