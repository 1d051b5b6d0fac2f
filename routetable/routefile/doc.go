// Package routefile reads and writes route files in YAML and JSON.
//
// Decode (file.go) reads a file into a routetable.Spec in two steps: tree.go and json.go
// parse YAML and JSON into the same kind of tree, and decode.go fills the Spec from it.
// In between, shortforms.go and rate.go turn short forms into the forms that tables store.
// Every error has a line and column. include.go finds included files, expand.go replaces
// environment variables, and encode.go writes files. exportmarks.go detects an export that was cut off.
//
// The package does not open files itself; see FileReader.
package routefile
