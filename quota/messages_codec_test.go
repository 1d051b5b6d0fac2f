package quota

import (
	"testing"

	"github.com/meshgw/meshgw/quota/peers"
	"github.com/meshgw/meshgw/quota/wire"
)

func TestTheMessagesThatOnly0100UsesAreSkipped(t *testing.T) {
	slots := &Limit{Name: "slots", Slots: 5}
	e := engineAmong(3)
	e.Configure(0, []*Limit{slots})
	for name, m := range map[string]wire.Handover{
		"a census":             {Seq: 4},
		"this node's crash":    {Holder: wire.Header{Node: 1}},
		"the sender's slots":   {Key: 1, Limit: slots.RecordID(), Seq: 2, Missing: 3},
		"a third node's slots": {Key: 1, Limit: slots.RecordID(), Seq: 2, Missing: 3, Holder: wire.Header{Node: 3}, HasLeft: true},
	} {
		err := e.Receive(0, m.Append(wire.Header{Node: 2}.Append(nil)))
		if s := e.Stats(); err != nil || s.Malformed > 0 || s.Homes > 0 || len(e.Silent()) > 0 {
			t.Errorf("%s: got the error %v, the silent nodes %v and %+v", name, err, e.Silent(), s)
		}
	}
}

// Nodes of earlier releases tell the meanings of a message apart by these fields.
func TestEachMeaningOfAHandoverKeepsItsEncoding(t *testing.T) {
	rate := &Limit{Name: "rate", Rate: 10, Burst: 10}
	daily := &Limit{Name: "daily", Rate: 0.001, Burst: 100}
	limits := map[limitID]*Limit{rate.id(): rate, daily.id(): daily}
	process, header := peers.Process{ID: 6, Incarnation: 7}, wire.Header{Node: 6, Incarnation: 7}
	for _, tt := range []struct {
		meaning interface {
			to(peers.ID) pendingHandover
		}
		encoded wire.Handover
	}{
		{pong{stamp: 9}, wire.Handover{Limit: 9}},
		{crashNotice{process}, wire.Handover{Holder: header}},
		{
			rateCount{usage{key: 1, limit: rate, seq: 2, missing: 3.5, isPartial: true}},
			wire.Handover{Key: 1, Limit: rate.RecordID(), Seq: 2, Missing: 3.5, IsPartial: true},
		},
		{
			quotaCount{usage{key: 1, limit: daily, seq: 2, missing: 3, refunded: 4}},
			wire.Handover{Key: 1, Limit: daily.RecordID(), Seq: 2, Missing: 3, Refunded: 4},
		},
		{
			formerRecord{key: 1, limit: daily.id(), home: process, charged: 2, taken: 3},
			wire.Handover{Key: 1, Limit: daily.RecordID(), Seq: 2, Missing: 3, Holder: header},
		},
	} {
		if got := tt.meaning.to(1).Handover; got != tt.encoded {
			t.Errorf("%T is encoded as %+v, want %+v", tt.meaning, got, tt.encoded)
		}
		decode := decodeHandover
		if tt.encoded.Holder == header {
			decode = decodeHolding
		}
		if got := decode(&tt.encoded, limits); got != tt.meaning {
			t.Errorf("got %#v, want %#v", got, tt.meaning)
		}
	}
}
