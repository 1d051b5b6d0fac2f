package httpcache_test

import (
	"strings"
	"testing"
	"time"

	"github.com/meshgw/meshgw/dataplane/feature/cache/httpcache"
	"github.com/meshgw/meshgw/dataplane/protocol/message"
)

var noon = time.Date(2026, 1, 2, 12, 0, 0, 0, time.UTC)

// fieldsOf returns the headers in a text, whose lines are separated by "|".
func fieldsOf(text string) (fields []message.Field) {
	for line := range strings.SplitSeq(text, "|") {
		name, value, _ := strings.Cut(line, ": ")
		fields = message.Append(fields, name, []byte(value))
	}
	return fields
}

func TestAResponseIsFreshForTheTimeThatItsHeadersGive(t *testing.T) {
	const notStored = -1
	for headers, want := range map[string]int{
		"Server: none":                                   30,
		"Cache-Control: MAX-AGE=060":                     60,
		`Cache-Control: max-age="60"`:                    60,
		`Cache-Control: x="a, max-age=9", max-age=5`:     5,
		"Cache-Control: max-age=60|Age: 20":              40,
		"Cache-Control: max-age=60, s-maxage=5":          5,
		"Cache-Control: max-age=99999999999":             86400,
		"Expires: Fri, 02 Jan 2026 12:01:00 GMT":         60,
		`Cache-Control: no-cache, max-age=60|ETag: "a"`:  0,
		"Cache-Control: max-age=-1":                      notStored,
		"Cache-Control: max-age=60|Age: old":             notStored,
		"Cache-Control: max-age=60; private":             notStored,
		"Cache-Control: public, max-age=60|Set-Cookie: ": notStored,
		"Cache-Control: max-age=60|Vary: a, *":           notStored,
		"Expires: 0":                                     notStored,
		`Cache-Control: no-cache; max-age=60|ETag: "a"`:  0,
		"Pragma: no-cache":                               notStored,
		"Content-Type: text/event-stream":                notStored,

		"Cache-Control: max-age=60|Date: Fri, 02 Jan 2026 11:59:50 GMT": 50,
	} {
		p, stored := httpcache.Evaluate(200, fieldsOf(headers), httpcache.Settings{DefaultTTL: 30 * time.Second}, noon, noon)
		freshAt := func(second int) bool {
			return p.Use(&httpcache.Request{}, noon.Add(time.Duration(second)*time.Second)) == httpcache.Serve
		}
		if stored != (want != notStored) || (stored && (freshAt(want) || (want > 0 && !freshAt(want-1)))) {
			t.Errorf("%s: got stored %v with the lifetime %v, want %d s", headers, stored, p.Lifetime(), want)
		}
	}
}

func FuzzAPrivateResponseIsNeverStored(f *testing.F) {
	f.Add(`Cache-Control: public, max-age=60, x="\`, `Range: bytes=1-|If-None-Match: "a,|Accept-Encoding: gzip;q=0.`)
	f.Fuzz(func(t *testing.T, response, request string) {
		asked, fields := fieldsOf(request), httpcache.StoredFields(fieldsOf(response), noon)
		httpcache.ParseRequest(asked, httpcache.Settings{})
		httpcache.AcceptEncoding(asked)
		httpcache.IsNotModified(asked, 200, fields)
		httpcache.SelectRange(asked, fields, []byte("body"))
		httpcache.Evaluate(200, fields, httpcache.Settings{}, noon, noon)
		if _, stored := httpcache.Evaluate(200, message.Append(fields, "cache-control", []byte("private")), httpcache.Settings{DefaultTTL: time.Hour}, noon, noon); stored {
			t.Errorf("%q is stored although it is private", response)
		}
	})
}
