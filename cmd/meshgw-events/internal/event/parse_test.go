package event_test

import (
	"compress/gzip"
	"errors"
	"iter"
	"net/http"
	"reflect"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/cmd/meshgw-events/internal/event"
)

func header(fields ...string) iter.Seq2[[]byte, []byte] {
	return func(yield func([]byte, []byte) bool) {
		for _, field := range fields {
			name, value, _ := strings.Cut(field, ": ")
			if !yield([]byte(name), []byte(value)) {
				return
			}
		}
	}
}

var parser = event.Parser{NewID: func() string { return "new" }, MaxSize: 1000}

const (
	specversion = "Ce-Specversion: 1.0"
	structured  = `{"specversion":"1.0","id":"7","source":"/shop","type":"order","partitionkey":"ann","data":{"n":1}}`
)

func TestParse(t *testing.T) {
	for _, test := range []struct {
		name, body string
		header     []string
		want       string // id, source, type, key, content type of each event
	}{
		{"binary", "x", []string{specversion, "Ce-Id: 1", "ce-source: /a%20b", "CE-TYPE: t", "Content-Type: text/plain", "Event-Key: ann"}, "1|/a%20b|t|ann|text/plain"},
		{"binary with a key of its own", "", []string{specversion, "Ce-Id: 1", "Ce-Source: s", "Ce-Type: t", "Ce-Partitionkey: bob"}, "1|s|t|bob|"},
		{"structured", structured, []string{"Content-Type: application/cloudevents+json; charset=utf-8"}, "7|/shop|order|ann|application/cloudevents+json; charset=utf-8"},
		{"the header's key comes first", structured, []string{"Content-Type: application/cloudevents+json", "event-key: %C3%A9"}, "7|/shop|order|é|application/cloudevents+json"},
		{"batch", "[" + structured + "," + structured + "]", []string{"Content-Type: application/cloudevents-batch+json"}, "7|/shop|order|ann|application/cloudevents+json 7|/shop|order|ann|application/cloudevents+json"},
		{"compressed and structured", gzipped(structured), []string{"Content-Type: application/cloudevents+json", "Content-Encoding: gzip"}, "7|/shop|order|ann|application/cloudevents+json"},
		{"compressed batch", gzipped("[" + structured + "]"), []string{"Content-Type: application/cloudevents-batch+json", "Content-Encoding: gzip"}, "7|/shop|order|ann|application/cloudevents+json"},
		{"empty batch", "[]", []string{"Content-Type: application/cloudevents-batch+json"}, ""},
		{"any body", "\x00\xff", []string{"Content-Type: image/png"}, "new|/orders|message||image/png"},
		{"nothing at all", "", nil, "new|/orders|message||"},
	} {
		t.Run(test.name, func(t *testing.T) {
			events, err := parser.Parse(header(test.header...), []byte(test.body), "orders")
			if err != nil {
				t.Fatal(err)
			}
			var got []string
			for _, e := range events {
				got = append(got, strings.Join([]string{e.Attribute("id"), e.Attribute("source"), e.Attribute("type"), e.Key, e.ContentType}, "|"))
			}
			if strings.Join(got, " ") != test.want {
				t.Errorf("got %q, want %q", got, test.want)
			}
		})
	}
}

func TestParseRefuses(t *testing.T) {
	const cloud = "Content-Type: application/cloudevents+json"
	for _, test := range []struct {
		name, body string
		header     []string
		want       string
	}{
		{"half an event", "", []string{"Ce-Id: 1"}, "specversion is missing"},
		{"another version", "", []string{"Ce-Specversion: 0.3", "Ce-Id: 1", "Ce-Source: s", "Ce-Type: t"}, `specversion is "0.3"`},
		{"a field twice", "", []string{"Ce-Id: 1", "Ce-Id: 2"}, "ce-id comes twice"},
		{"an odd name", "", []string{"Ce-My-Id: 1"}, "ce-my-id: names"},
		{"two types", "", []string{"Ce-Datacontenttype: a/b", "Content-Type: c/d"}, "contradicts Content-Type"},
		{"a bad time", "", []string{specversion, "Ce-Id: 1", "Ce-Source: s", "Ce-Type: t", "Ce-Time: noon"}, `time "noon"`},
		{"not gzip", structured, []string{cloud, "Content-Encoding: gzip"}, "uncompress the body"},
		{"too large once uncompressed", gzipped(strings.Repeat(" ", 1000) + structured), []string{cloud, "Content-Encoding: gzip"}, "the limit is 1000 bytes"},
		{"no JSON", "{", []string{cloud}, "JSON object"},
		{"an id that is a number", `{"specversion":"1.0","id":7}`, []string{cloud}, "id is not a string"},
		{"names in capitals", `{"specversion":"1.0","ID":"7","source":"s","type":"t"}`, []string{cloud}, "id is missing"},
		{"one of a batch", "[" + structured + `,{"specversion":"1.0"}]`, []string{"Content-Type: application/cloudevents-batch+json"}, "event 1 of the batch, counted from 0: id is missing"},
		{"too many", "[" + strings.Repeat("{},", 100) + "{}]", []string{"Content-Type: application/cloudevents-batch+json"}, "101 events, at most 100"},
	} {
		t.Run(test.name, func(t *testing.T) {
			events, err := parser.Parse(header(test.header...), []byte(test.body), "orders")
			if err == nil || !strings.Contains(err.Error(), test.want) {
				t.Errorf("got %v and error %v, want %q", events, err, test.want)
			}
		})
	}
	for _, field := range [][]string{{cloud, "Content-Encoding: br"}, {"Content-Type: application/cloudevents+avro"}} {
		if _, err := parser.Parse(header(field...), nil, "orders"); !errors.Is(err, event.ErrType) {
			t.Errorf("%s: got %v", field, err)
		}
	}
}

func TestEscapeKeepsEveryText(t *testing.T) {
	for _, text := range []string{"", "plain", "a b", "100%", "%41", "é\r\nx: y", "\"", "\x00\x7f"} {
		escaped := event.Escape(text)
		if strings.ContainsAny(escaped, " \r\n\"\x00\x7f") {
			t.Errorf("%q is written as %q", text, escaped)
		}
		if got := event.Unescape(escaped); got != text {
			t.Errorf("got %q for %q", got, text)
		}
	}
	if got := event.Unescape("50% off %4"); got != "50% off %4" {
		t.Errorf("a bare %% became %q", got)
	}
}

func gzipped(text string) string {
	var b strings.Builder
	w := gzip.NewWriter(&b)
	w.Write([]byte(text))
	w.Close()
	return b.String()
}

func TestMessagesOfOtherProducersKeepTheirAttributes(t *testing.T) {
	for _, test := range []struct {
		name, data    string
		message, want []string // names and values
	}{
		{"no attributes", "", nil, []string{"ce-specversion", "1.0", "ce-id", "0-42", "ce-source", "/orders", "ce-type", "message", "ce-subject", "shop.in"}},
		{
			"any prefix, and an old version", "",
			[]string{"ce_specversion", "0.3", "CE-ID", "a%2Fb 100%", "cloudEvents:source", "é", "cloudEvents_type", "t", "ce_time", "noon", "ce_datacontenttype", "a/b"},
			[]string{"ce-specversion", "0.3", "ce-id", "a%2Fb 100%", "ce-source", "é", "ce-type", "t", "ce-time", "noon", "content-type", "a/b"},
		},
		{
			"what no header can carry", "",
			[]string{"Content-Type", "a/b\r\nx: y", "ce_id", " 1\n", "ce_a b", "c"},
			[]string{"content-type", "a/b%0D%0Ax: y", "ce-specversion", "1.0", "ce-id", "%201%0A", "ce-source", "/orders", "ce-type", "message"},
		},
		{"structured", structured, []string{"content-type", "Application/CloudEvents+JSON; charset=UTF-8"}, []string{"content-type", "Application/CloudEvents+JSON; charset=UTF-8"}},
		{"another format", "\x00", []string{"content-type", "application/cloudevents+avro"}, []string{"content-type", "application/cloudevents+avro"}},
	} {
		t.Run(test.name, func(t *testing.T) {
			e, got, want := &event.Event{Data: []byte(test.data)}, http.Header{}, http.Header{}
			for i := 0; i < len(test.message); i += 2 {
				e.ReadHeader(test.message[i], test.message[i+1])
			}
			for i := 0; i < len(test.want); i += 2 {
				want.Set(test.want[i], test.want[i+1])
			}
			e.Received("orders", "0-42", "shop.in").WriteTo(got, nil)
			if !reflect.DeepEqual(got, want) {
				t.Errorf("got %v, want %v", got, want)
			}
		})
	}
}

func FuzzParse(f *testing.F) {
	f.Add("application/cloudevents+json", structured)
	f.Add("application/cloudevents-batch+json", "["+structured+"]")
	f.Fuzz(func(t *testing.T, media, body string) {
		events, err := parser.Parse(header("Content-Type: "+media), []byte(body), "orders")
		for _, e := range events {
			if err == nil && (e.Attribute("id") == "" || e.Attribute("source") == "") {
				t.Errorf("%q has no id or source", body)
			}
		}
	})
}
