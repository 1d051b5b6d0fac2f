package llmusage

// Call is what the body of a request says about a call to a model. The zero value is ready to use.
type Call struct {
	Prompt  Prompt
	Request Request
}

// Scan reads the pieces with which the body begins, except for the bytes that it has read before.
func (c *Call) Scan(pieces [][]byte) {
	known := c.Scanned()
	for _, piece := range pieces {
		skipped := min(known, int64(len(piece)))
		known -= skipped
		c.Prompt.Scan(piece[skipped:])
		c.Request.Scan(piece[skipped:])
	}
}

// Scanned returns how many bytes of the body have been read.
func (c *Call) Scanned() int64 { return c.Prompt.scanned }
