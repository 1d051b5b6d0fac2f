// Package filesync decides how a watched route file changes the route table.
//
// The file is one source of edits among others, such as the admin API and the files of other nodes. A node therefore
// keeps a Record of what it has last applied, and applies only the differences from that record. Other edits are
// neither undone nor deleted, not even by a restart.
//
// Read plan.go first. Plan compares the file with the record, and returns the edit, the next record and the notes for
// the operator. The other files are:
//
//   - record.go has the record, which is the format of source.json.
//   - pending.go records a change that was applied only in part, or that is on trial.
//   - overruled.go keeps a pending change from giving back what a later edit has taken from a tenant.
//   - earlier.go handles the files with which the node was started before.
//   - mesh.go handles the first contact with a mesh, and deletions by the files of other nodes.
//
// The package is pure. Package node/routes reads the file, commits the edit and saves the record.
package filesync
