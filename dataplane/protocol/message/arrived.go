package message

// ArrivedReader is a body that can be read without waiting.
type ArrivedReader interface {
	// ReadArrived copies the next bytes of the body to p, as far as they have arrived, and returns their number.
	// It may return fewer bytes than have arrived. The next ordinary read reports an error or the end of the body.
	ReadArrived(p []byte) int
}
