package quota

import (
	"testing"
	"time"

	"github.com/meshgw/meshgw/quota/peers"
	"github.com/meshgw/meshgw/quota/wire"
)

// Nodes of earlier releases tell the meanings of a message apart by these fields.
func TestEachMeaningOfAHandoverKeepsItsEncoding(t *testing.T) {
	rate := &Limit{Name: "rate", Rate: 10, Burst: 10}
	daily := &Limit{Name: "daily", Rate: 0.001, Burst: 100}
	slots := &Limit{Name: "slots", Slots: 5}
	limits := map[limitID]*Limit{rate.id(): rate, daily.id(): daily, slots.id(): slots}
	process, header := peers.Process{ID: 6, Incarnation: 7}, wire.Header{Node: 6, Incarnation: 7}
	for _, tt := range []struct {
		meaning interface {
			to(peers.ID) pendingHandover
		}
		encoded wire.Handover
	}{
		{pong{stamp: 9}, wire.Handover{Limit: 9}},
		{census{members: 4}, wire.Handover{Seq: 4}},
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
		{
			slotCount{key: 1, limit: slots, seq: 2, slots: 3},
			wire.Handover{Key: 1, Limit: slots.RecordID(), Seq: 2, Missing: 3},
		},
		{
			slotHolding{slotCount{key: 1, limit: slots, seq: 2, slots: 3}, process, time.Second, true},
			wire.Handover{Key: 1, Limit: slots.RecordID(), Seq: 2, Missing: 3, Holder: header, Age: time.Second, HasLeft: true},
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
