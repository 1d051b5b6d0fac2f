package tracing

import (
	"errors"
	"math"
	"testing"
)

func TestANegativeNumberOfRejectedSpansCountsAsNone(t *testing.T) {
	const minusOne = math.MaxUint64
	err := readAnswer(message{}.bytes(1, message{}.varint(1, minusOne).text(2, "odd")))
	if partial, ok := errors.AsType[*partialSuccess](err); !ok || partial.rejected != 0 {
		t.Errorf("got %v, want 0 spans rejected", err)
	}
}
