package wire

import (
	"bytes"
	"encoding/binary"
	"math"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	_ "github.com/meshgw/meshgw/test/fixedseed"
)

func drawReport(t *rapid.T) Report {
	base := rapid.Int64Range(0, 1<<50).Draw(t, "base")
	r := Report{
		Key: rapid.Uint64().Draw(t, "key"), Limit: rapid.Uint64().Draw(t, "limit"),
		Seq: rapid.Int64Range(1, maxSeq).Draw(t, "seq"), Base: base, Count: base + rapid.Int64Range(0, maxCount).Draw(t, "count"),
		EntryID: rapid.Int64Range(0, maxSeq).Draw(t, "born"), Claim: float64(rapid.Int64Range(0, 1<<30).Draw(t, "claim")),
		Starving: rapid.Bool().Draw(t, "starving"), Release: rapid.Bool().Draw(t, "release"),
	}
	if !r.Release {
		r.Demand = float64(rapid.Int64Range(0, 1<<30).Draw(t, "demand"))
		r.Want = rapid.Int64Range(1, maxCount).Draw(t, "want")
	}
	return r
}

func TestReportsSurviveEncoding(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		want := rapid.SliceOf(rapid.Custom(drawReport)).Draw(rt, "reports")
		data := Header{7, 3}.Append(nil)
		for i := range want {
			before := len(data)
			data = want[i].Append(data)
			if len(data)-before > MaxMessage {
				rt.Fatalf("an entry of %d bytes", len(data)-before)
			}
		}
		h, msgs, _, err := Decode(data, nil)
		if err != nil || h != (Header{7, 3}) || len(msgs) != len(want) {
			rt.Fatalf("%+v, %d entries, %v", h, len(msgs), err)
		}
		for i := range want {
			if msgs[i].Report != want[i] {
				rt.Errorf("%+v, want %+v", msgs[i].Report, want[i])
			}
		}
	})
}

func TestGrantsAreRoundedDown(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		want := Grant{
			Key: 5, Seq: 9, Count: rapid.Int64Range(0, maxSeq).Draw(rt, "count"),
			Tokens: rapid.Float64Range(-1e6, 1e6).Draw(rt, "tokens"), Rate: rapid.Float64Range(0, 1e6).Draw(rt, "rate"),
			Deny: time.Duration(rapid.Int64Range(0, int64(time.Minute)).Draw(rt, "deny")), Level: rapid.Float64Range(0, 1).Draw(rt, "level"),
			Saturated: rapid.Bool().Draw(rt, "saturated"), Crowded: rapid.Bool().Draw(rt, "crowded"),
		}
		_, msgs, _, err := Decode(want.Append(Header{1, 1}.Append(nil)), nil)
		if err != nil || len(msgs) != 1 {
			rt.Fatal(err)
		}
		got := msgs[0].Grant
		const milli = 0.001 + 2e-9
		if got.Tokens > want.Tokens+1e-8 || got.Tokens < want.Tokens-milli || got.Rate > want.Rate+1e-8 || got.Rate < want.Rate-milli ||
			got.Deny < want.Deny || got.Deny > want.Deny+time.Millisecond || got.Level > want.Level || got.Level < want.Level-1./255-1e-9 ||
			got.Count != want.Count || got.Saturated != want.Saturated || got.Crowded != want.Crowded {
			rt.Errorf("%+v, want %+v", got, want)
		}
	})
}

// anyFloat draws any number, including those that no correct engine computes.
func anyFloat(t *rapid.T, name string) float64 {
	return rapid.OneOf(rapid.Float64(), rapid.SampledFrom([]float64{math.NaN(), math.Inf(1), math.Inf(-1), math.MaxFloat64, -1e-300})).Draw(t, name)
}

func TestAnyValuesCanBeEncodedAndDecoded(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		number := func(name string) int64 { return rapid.Int64().Draw(rt, name) }
		r := Report{
			Seq: number("seq"), Base: number("base"), Count: number("count"), Want: number("want"), EntryID: number("born"),
			Demand: anyFloat(rt, "demand"), Claim: anyFloat(rt, "claim"), Release: rapid.Bool().Draw(rt, "release"),
		}
		g := Grant{
			Seq: number("seq"), Count: number("count"), Deny: time.Duration(number("deny")),
			Tokens: anyFloat(rt, "tokens"), Rate: anyFloat(rt, "rate"), Level: anyFloat(rt, "level"), Released: rapid.Bool().Draw(rt, "released"),
		}
		h := Handover{Seq: number("seq"), Refunded: number("refunded"), Missing: anyFloat(rt, "missing")}
		data := AppendRecall(h.Append(g.Append(r.Append(Header{1, 1}.Append(nil)))), 7)
		if _, msgs, odd, err := Decode(data, nil); err != nil || odd > 0 || len(msgs) != 4 {
			rt.Errorf("%d of 4 entries read, %d left out, %v", len(msgs), odd, err)
		}
		record := Record{Charged: number("charged"), Taken: number("taken"), At: number("at")}
		if _, err := DecodeRecord(record.Append(nil)); err != nil {
			rt.Error(err)
		}
	})
}

func TestValueOutOfBoundsDropsOnlyItsMessage(t *testing.T) {
	lease := binary.AppendUvarint(append(Header{1, 1}.Append(nil), byte(KindReleased), 1, 0, 0, 0, 0, 0, 0, 0), maxSeq+1)
	data := AppendRecall(append(lease, 0), 7)
	if _, msgs, odd, err := Decode(data, nil); err != nil || odd != 1 || len(msgs) != 1 || msgs[0].Key != 7 {
		t.Errorf("read %+v, %d left out, %v", msgs, odd, err)
	}
}

// Nodes of earlier releases read and write these bytes.
func TestWireFormatIsStable(t *testing.T) {
	data := Header{Node: 0x0102030405060708, Incarnation: 9}.Append(nil)
	r := Report{Key: 1, Limit: 2, Seq: 3, Base: 4, Count: 9, Demand: 1.5, Want: 6, Claim: 2, EntryID: 7, Starving: true}
	data = r.Append(data)
	g := Grant{Key: 1, Seq: 3, Count: 9, Tokens: -1.5, Rate: 2, Deny: 5 * time.Millisecond, Level: 1, Saturated: true}
	data = g.Append(data)
	data = (&Grant{Key: 1, Seq: 3, Count: 9, Released: true}).Append(data)
	data = AppendRecall(data, 1)
	data = (&Handover{Key: 1, Limit: 2, Seq: 3, Missing: 1.5}).Append(data)
	want := []byte{
		1, 8, 7, 6, 5, 4, 3, 2, 1, 9, 0, 0, 0,
		0x71, 1, 0, 0, 0, 0, 0, 0, 0, 2, 0, 0, 0, 0, 0, 0, 0, 3, 4, 5, 0xdc, 0x0b, 6, 0xd0, 0x0f, 7,
		0x13, 1, 0, 0, 0, 0, 0, 0, 0, 3, 9, 0xb7, 0x17, 0xd0, 0x0f, 5, 255,
		0x04, 1, 0, 0, 0, 0, 0, 0, 0, 3, 9,
		0x05, 1, 0, 0, 0, 0, 0, 0, 0,
		0x06, 1, 0, 0, 0, 0, 0, 0, 0, 2, 0, 0, 0, 0, 0, 0, 0, 3, 0xdc, 0x0b,
	}
	if !bytes.Equal(data, want) {
		t.Errorf("%#v\nwant %#v", data, want)
	}
}

func TestUnknownKindEndsADatagramAndGarbageDropsIt(t *testing.T) {
	good := AppendRecall(Header{1, 1}.Append(nil), 7)
	_, msgs, _, err := Decode(append(slices.Clone(good), 0x0e, 1, 2, 3), nil)
	if err != nil || len(msgs) != 1 {
		t.Errorf("a later kind: %d entries, %v", len(msgs), err)
	}
	for name, data := range map[string][]byte{
		"empty": nil, "later version": {2}, "short header": good[:HeaderSize-1], "short entry": good[:len(good)-1],
		"absurd counter": binary.AppendUvarint(binary.AppendUvarint(append(Header{1, 1}.Append(nil), 3, 0, 0, 0, 0, 0, 0, 0, 0), 1), math.MaxUint64),
	} {
		if _, _, _, err := Decode(data, nil); err == nil {
			t.Errorf("%s: taken", name)
		}
	}
}

func FuzzDecode(f *testing.F) {
	r := Report{Key: 1, Limit: 2, Seq: 3, Base: 4, Count: 9, Demand: 1.5, Want: 6, Claim: 2, EntryID: 7}
	f.Add((&Grant{Key: 1, Seq: 3, Tokens: 4}).Append(r.Append(Header{2, 1}.Append(nil))))
	f.Add([]byte{version})
	f.Fuzz(func(t *testing.T, data []byte) {
		_, msgs, _, err := Decode(data, nil)
		if err != nil {
			return
		}
		if len(msgs) > len(data)/9 {
			t.Fatalf("%d entries of %d bytes", len(msgs), len(data))
		}
		for i := range msgs {
			if r := msgs[i].Report; msgs[i].Kind == KindReport && (r.Count < r.Base || r.Demand < 0 || r.Want < 0) {
				t.Fatalf("%+v", r)
			}
		}
	})
}

// Release 0.6.0 reads the same fields, and takes a record from before 1970 for ended.
func TestAMonthlyRecordDiffersOnlyInTheSignOfItsTime(t *testing.T) {
	r := Record{Key: 1, Limit: 2, Home: 3, Incarnation: 4, Charged: 5, Taken: 6}
	fields := r.Append(nil)
	fields = fields[:len(fields)-1]
	r.At = 1_800_000_000
	r.Monthly = true
	data := r.Append(nil)
	if want := binary.AppendVarint(fields, -r.At); !bytes.Equal(data, want) {
		t.Errorf("got %x, want %x", data, want)
	}
	if got, err := DecodeRecord(data); err != nil || got != r {
		t.Errorf("got %+v, %v, want %+v", got, err, r)
	}
}

func FuzzRecord(f *testing.F) {
	r := Record{Key: 1, Limit: 2, Home: 3, Incarnation: 4, Charged: 5, Taken: 6, At: 7}
	f.Add(r.Append(nil))
	f.Fuzz(func(t *testing.T, data []byte) {
		r, err := DecodeRecord(data)
		if err != nil {
			return
		}
		if again, err := DecodeRecord(r.Append(nil)); err != nil || again != r {
			t.Fatalf("%+v, %+v, %v", r, again, err)
		}
	})
}

func TestInquiryAndLeavingAreDecoded(t *testing.T) {
	q := Inquiry{Key: 3, Limit: 4, Recall: true}
	_, msgs, _, err := Decode(Leaving{}.Append(q.Append(Header{1, 1}.Append(nil))), nil)
	if err != nil || len(msgs) != 2 || msgs[0] != (Message{Kind: KindInquiry, Inquiry: q}) || msgs[1].Kind != KindLeaving {
		t.Errorf("got %+v, %v", msgs, err)
	}
}

func TestStandingAndHoldingAreDecoded(t *testing.T) {
	r := Report{Key: 3, Limit: 4, Seq: 5, Want: 8, Claim: 8, Standing: true}
	h := Handover{Key: 3, Limit: 4, Seq: 5, Missing: 11, Holder: Header{6, 7}, Age: time.Minute}
	_, msgs, _, err := Decode(h.Append(r.Append(Header{1, 1}.Append(nil))), nil)
	if err != nil || len(msgs) != 2 || msgs[0] != (Message{Kind: KindReport, Report: r}) || msgs[1] != (Message{Kind: KindHolding, Handover: h}) {
		t.Errorf("got %+v, %v", msgs, err)
	}
}
