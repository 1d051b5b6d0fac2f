// Package openapi holds the OpenAPI description of the admin API.
//
// The tests of this package generate the description, so that the gateway links no generator. The calls are
// listed in calls_test.go. Their schemas are derived from the types of package api and from the JSON Schema of
// route files. The tests in node/openapi_test.go compare the description with the routes and the responses of a
// running node.
package openapi

import (
	"compress/gzip"
	_ "embed" // for the description
	"io"
	"strings"
)

// compressed is a copy of docs/reference/openapi.json. Compression keeps 200 kB out of the program.
//
//go:embed openapi.json.gz
var compressed string

// Document returns the description in OpenAPI 3.1, as JSON.
func Document() ([]byte, error) {
	r, err := gzip.NewReader(strings.NewReader(compressed))
	if err != nil {
		return nil, err
	}
	return io.ReadAll(r)
}
