package exchange

// Claims are the facts about a user that a method of authentication has verified. Implementations are immutable.
type Claims interface {
	// Claim returns the values of a claim, or nil if the claim is absent. The values may contain any bytes.
	Claim(name string) []string
}

// Claim returns the values of a verified claim of the request, or nil.
func (d *Decision) Claim(name string) []string {
	if d.Claims == nil {
		return nil
	}
	return d.Claims.Claim(name)
}
