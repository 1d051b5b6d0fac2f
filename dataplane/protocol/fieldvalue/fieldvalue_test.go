package fieldvalue_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/meshgw/meshgw/dataplane/protocol/fieldvalue"
	"github.com/meshgw/meshgw/dataplane/protocol/message"
)

func TestBackslashEscapesAQuoteExceptInETags(t *testing.T) {
	fields := message.Append(nil, "list", []byte(`"a\", "b"`))
	if got := slices.Collect(fieldvalue.Members(fields, "list")); len(got) != 1 {
		t.Errorf("got the members %s, want one", got)
	}
	if got, want := fmt.Sprintf("%s", slices.Collect(fieldvalue.ETags(fields, "list"))), `["a\" "b"]`; got != want {
		t.Errorf("got the ETags %s, want %s", got, want)
	}
}
