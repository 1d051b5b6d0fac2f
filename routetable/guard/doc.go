// Package guard keeps requests from getting past the guards and limits of a path. It has two halves:
//
//   - While a node serves, Table looks a request up again under each spelling that a service may read it as. Start with
//     spelling.go, which lists the spellings. parameters.go, case.go and ending.go have the lookups.
//   - When routes change, Table.Audit finds the routes that would serve a protected path without its guards, and that do
//     not name the protected route in exempt_from. See audit.go, detour.go and finding.go.
//
// Both halves compare routes by the rules in route.go. The type parameter R is the caller's type for a route.
package guard
