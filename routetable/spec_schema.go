package routetable

import (
	"compress/gzip"
	_ "embed" // for the schema
	"io"
	"strings"
)

// compressedSchema is schema.json, which would make the program 160 KB larger without compression.
//
//go:embed schema.json.gz
var compressedSchema string

// Schema returns the JSON Schema (draft 2020-12) of route files, for editors. It covers
// types, keywords and descriptions; only Validate checks everything.
func Schema() []byte {
	var schema []byte
	r, err := gzip.NewReader(strings.NewReader(compressedSchema))
	if err == nil {
		schema, err = io.ReadAll(r)
	}
	if err != nil {
		panic("routetable: " + err.Error()) // the schema is compiled in
	}
	return schema
}
