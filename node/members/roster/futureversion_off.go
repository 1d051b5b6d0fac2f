//go:build !nextversion

package roster

import "google.golang.org/protobuf/encoding/protowire"

// appendFutureField and setFutureField do nothing, except in test builds with the tag
// nextversion: see futureversion.go.
func appendFutureField(b []byte) []byte { return b }

func (n *Report) setFutureField(protowire.Number) {}
