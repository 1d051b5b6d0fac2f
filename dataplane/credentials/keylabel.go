package credentials

// KeyLabel identifies a stored key without revealing it. The zero value means that a request has no such key.
type KeyLabel struct {
	Tenant  string
	Name    string
	Expired bool
}
