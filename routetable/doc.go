// Package routetable holds the objects of a route file (spec.go, spec_values.go, spec_keywords.go),
// their validation (validate*.go), and the compiled table that requests are matched against
// (compile*.go, table.go, table_match.go).
//
// It is pure: it reads no file, clock or network. Of its subpackages, match finds the route of a
// request, check has rules that many fields share, and canonical normalizes hosts and paths.
// routefile reads and writes route files, and replica keeps the table in sync between nodes.
package routetable
