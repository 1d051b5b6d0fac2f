// Package httpcache makes the decisions of a shared HTTP cache (RFC 9111). It holds no responses, reads no clock
// and does no I/O.
//
//   - policy.go decides whether a response may be stored, who may get it, and for how long.
//   - request.go reads what a request asks of a cache.
//   - vary.go selects between the variants of a URL.
//   - validation.go makes and answers conditional requests.
//   - fields.go selects the headers that a cache stores.
//
// The package is stricter than the RFC wherever one user could otherwise get the response of another user.
package httpcache
