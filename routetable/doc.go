// Package routetable holds the objects of a route file, their validation, and the compiled table that requests are
// matched against. The prefix of a file says which part it belongs to:
//
//   - spec: the objects as users write them and nodes store them. Start with spec.go. The keys are in files
//     named after their subjects, such as spec_route.go, spec_upstream.go and spec_listener.go.
//   - validate: the checks of objects, and the problems that they report.
//   - warn: the checks that only find valid settings which probably don't do what the user means.
//   - compile: turning valid objects into a Table.
//   - table: what a Table answers, such as the rule of a request or the hosts of a listener.
//   - rule: what a Rule, the compiled form of a route, does with a request.
//   - template: texts with placeholders.
//
// It is pure: it reads no file, clock or network. Of its subpackages, match finds the route of a
// request, check has rules that many fields share, and canonical normalizes hosts and paths.
// routefile reads and writes route files, and replica keeps the table in sync between nodes.
package routetable
