// Package certificates obtains certificates by ACME (RFC 8555) for the hosts in the route table, renews
// them, and serves them to clients.
//
//   - automatic.go starts the orders that package issuance has planned, as far as places.go has room for them.
//   - order.go runs one order, and reach.go hands the names over if this node cannot reach the CA.
//   - names.go finds the host names in the route table.
//   - authority.go is the client of the CA, and failure.go describes the CA's errors for users. validation.go ends
//     the wait for a challenge that has failed.
//   - challenge.go, dns.go and cloudflare.go prove that the mesh controls a name.
//   - ondemand.go gets certificates at the first handshake. askroutes.go finds the URL that allows a name, and ask.go calls it.
//   - serving.go provides the certificates for TLS handshakes, and storage.go keeps them on disk.
//   - status.go, demandstatus.go and namestatus.go report the state, and import.go takes over existing certificates.
package certificates
