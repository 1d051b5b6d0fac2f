package limits

import (
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/meshgw/meshgw/quota"
)

func TestAHintLimitsAClientButIsNotBilled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := monthly(100)
		a := startAlone(t, openTestDir(t), 1, l)
		hint := quota.Record{Key: a.Key(l, []byte("acme")), Limit: l.RecordID(), Home: 2, Monthly: true, Taken: 90, At: noon}
		a.Services()[string(hintService)](protowire.AppendBytes(nil, hint.Append(nil)))
		a.Services()[string(hintService)]([]byte("malformed"))
		time.Sleep(time.Second)
		a.serve(l, 30)
		time.Sleep(time.Minute)
		a.wantBill(t, l, 10, true)
		if records := a.state.records(); len(records) > 0 || a.Stats().Malformed != 1 {
			t.Errorf("got the records %+v and %d malformed datagrams, want none and 1", records, a.Stats().Malformed)
		}
	})
}
