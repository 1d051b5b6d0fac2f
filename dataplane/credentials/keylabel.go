package credentials

// KeyLabel identifies a stored key without revealing it. The zero value means that a request has no such key.
type KeyLabel struct {
	Tenant  string
	Name    string
	Expired bool
}

// KeyLabeler is an optional interface of live.StoredTenants. Requests call it concurrently, so it must neither block
// nor allocate.
type KeyLabeler interface {
	// LabelOf returns the label of the key with this SHA-256. It is zero if the key is unknown or revoked.
	LabelOf(sum [32]byte) KeyLabel
}
