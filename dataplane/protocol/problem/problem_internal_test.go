package problem

import (
	"testing"

	"github.com/meshgw/meshgw/dataplane/protocol/grpc"
)

func TestEveryCodeHasAGRPCStatus(t *testing.T) {
	for code := NoRoute; code <= ForwardLoop; code++ {
		if s := code.GRPCStatus(); s == grpc.Unset || s == grpc.OK {
			t.Errorf("%s has none", code)
		}
	}
}
