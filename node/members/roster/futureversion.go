//go:build nextversion

package roster

import "google.golang.org/protobuf/encoding/protowire"

// With the build tag nextversion a report has a field that this version does not know, and
// a node that receives it adds a note to the build that it shows for the sender.

const fieldFuture = 100

func appendFutureField(b []byte) []byte {
	return protowire.AppendVarint(protowire.AppendTag(b, fieldFuture, protowire.VarintType), 1)
}

func (n *Report) setFutureField(num protowire.Number) {
	if num == fieldFuture {
		n.Build += " of the next version"
	}
}
