// Package routetable holds the objects of a route file, their validation, and the compiled table that requests are
// matched against. The prefix of a file is its subject:
//
//   - object: what all objects share, and how nodes store them. Start with object.go.
//   - secrets: the values that must not be shown or stored in the clear.
//   - validate: how objects are checked, and the problems and warnings that they get.
//   - table: the compiled Table.
//   - route: a route and its actions.
//   - keys: one row for each key of a route, which says where the key may be used.
//   - match: finding the route of a request.
//   - guards: what package guard needs to protect a path.
//   - rewrite: changes to paths, headers and cookies.
//   - template: texts with placeholders.
//   - auth: credentials and access lists.
//   - upstream, limit, tenant and listener: the objects of these kinds.
//   - team: teams, their areas, and the rules for their objects. TEAMS.md explains the design.
//   - tcp: TCP routes.
//   - trial: canary rollouts.
//
// Within a subject, limit.go has the types as users write them, limit_validate.go has their checks, and
// limit_compile.go has their compiled form. A file that would exceed 600 lines is split by topic.
//
// It is pure: it reads no file, clock or network. Of its subpackages, match finds the route of a
// request, guard keeps requests from getting past guards, check has rules that many fields share, and canonical
// normalizes hosts and paths.
// routefile reads and writes route files, filesync decides how a watched file changes the table, and
// replica keeps the table in sync between nodes.
package routetable
