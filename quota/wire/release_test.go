package wire

import (
	"os"
	"reflect"
	"testing"
	"time"
)

// messagesOfThePreviousRelease is the content of the sample, which has every kind of message and every flag of release 0.10.0.
func messagesOfThePreviousRelease() []Message {
	return []Message{
		{Kind: KindReport, Report: Report{Key: 11, Limit: 12, Seq: 13, EntryID: 14, Base: 1000, Count: 1250, Demand: 99.5, Claim: 7.25, Want: 40, Starving: true}},
		{Kind: KindReport, Report: Report{Key: 15, Limit: 16, Seq: 17, Claim: 3, Standing: true}},
		{Kind: KindRelease, Report: Report{Key: 21, Limit: 22, Seq: 23, Base: 5, Count: 9, Release: true}},
		{Kind: KindLease, Grant: Grant{Key: 31, Seq: 32, Count: 33, Tokens: -1.5, Rate: 250.125, Deny: 12 * time.Second, Level: 1, Saturated: true}},
		{Kind: KindLease, Grant: Grant{Key: 34, Seq: 35, Count: 36, Tokens: 8, Level: 0.2, Crowded: true, HasExactLevel: true}},
		{Kind: KindReleased, Grant: Grant{Key: 41, Seq: 42, Count: 43, Released: true}},
		{Kind: KindRecall, Key: 51},
		{Kind: KindHandover, Handover: Handover{Key: 61, Limit: 62, Seq: 63, Missing: 4.5, IsPartial: true, Refunded: 64}},
		{Kind: KindHolding, Handover: Handover{Key: 65, Limit: 66, Seq: 67, Missing: 2, Holder: Header{Node: 68, Incarnation: 69}, Age: time.Second, HasLeft: true}},
		{Kind: KindCall, Call: Call{Key: 71, Limit: 72, ID: 73, Cost: -74, Plain: true}},
		{Kind: KindAnswer, Answer: Answer{Key: 81, ID: 82, Allowed: true, Remaining: 83}},
		{Kind: KindAnswer, Answer: Answer{Key: 84, ID: 85, Declined: true, Busy: true, RetryAfter: time.Minute, NextToken: time.Second}},
		{Kind: KindInquiry, Inquiry: Inquiry{Key: 91, Limit: 92, Recall: true}},
		{Kind: KindLeaving, Leaving: Leaving{MayLackCounts: true}},
	}
}

func TestEveryMessageOfThePreviousReleaseIsRead(t *testing.T) {
	t.Parallel()
	datagram, err := os.ReadFile("testdata/datagram.0.10.0")
	if err != nil {
		t.Fatal(err)
	}
	from, got, _, err := Decode(datagram, nil)
	if want := (Header{Node: 0x0102030405060708, Incarnation: 3}); err != nil || from != want {
		t.Fatalf("got the sender %+v and the error %v, want %+v", from, err, want)
	}
	if want := messagesOfThePreviousRelease(); !reflect.DeepEqual(got, want) {
		t.Errorf("got  %+v\nwant %+v", got, want)
	}
}
