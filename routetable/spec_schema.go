package routetable

import _ "embed" // for the schema

//go:embed schema.json
var schemaJSON string

// Schema returns the JSON Schema (draft 2020-12) of route files, for editors. It covers
// types, keywords and descriptions; only Validate checks everything.
func Schema() []byte { return []byte(schemaJSON) }
