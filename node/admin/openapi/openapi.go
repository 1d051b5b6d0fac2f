// Package openapi holds the OpenAPI description of the admin API.
//
// The tests of this package generate the description, so that the gateway links no generator. They read the
// table of calls from a node. The schemas are derived from the types of package api and from the JSON Schema of
// route files. The tests in node/openapi_test.go compare the description with the routes and the responses of a
// running node.
package openapi

import _ "embed" // for the description

//go:embed openapi.json
var document string

// Document returns the description in OpenAPI 3.1, as JSON.
func Document() string { return document }
