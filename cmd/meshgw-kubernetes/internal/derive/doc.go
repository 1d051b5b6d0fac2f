// Package derive translates the Gateway API objects of a cluster into the desired state of a mesh. From turns a Cluster
// into a Plan. After the Plan has been applied, Plan.Statuses returns the objects whose status has to change.
//
//   - gateway.go and listener.go translate Gateways and their listeners, and service.go generates their load balancers.
//   - route.go attaches routes to listeners. rule.go, filter.go, grpc.go and tcp.go translate the rules of the routes.
//   - backend.go resolves Services and their endpoints, and session.go keeps clients on an endpoint.
//   - shared.go shares the endpoints of Services with other clusters.
//   - policy.go translates Policies, and attachpolicy.go decides which Policy applies. warning.go reports what does not apply.
//   - names.go names the objects of the mesh, and fit.go keeps the Plan within the bounds of the mesh.
//
// The package uses no network, and the same objects always give the same Plan. It reads the clock only for the
// transition times of status conditions.
package derive
