// Package routes manages a node's route table. The type Routes replicates the table and saves it to
// disk. The table is changed through the admin API (api.go) or through a watched route file. file.go
// reads and applies that file, follow.go and watch.go decide when to apply it, and source.go determines
// what has changed in it.
package routes
