package credentials

import "github.com/meshgw/meshgw/routetable"

// KeyLabel identifies a stored key without revealing it. The zero value means that a request has no such key.
type KeyLabel struct {
	Tenant  string
	Name    string
	Scopes  routetable.KeyScopes
	Expired bool
}
