// Package ids generates and parses the identifiers of a request: request IDs (UUIDv7) and W3C trace
// contexts.
package ids
