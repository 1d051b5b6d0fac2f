package gather

import (
	"encoding/json"
	"testing"
)

func TestBodiesKeepTheirMeaning(t *testing.T) {
	kind := []byte("application/problem+JSON; charset=utf-8")
	tests := []struct {
		r    Response
		want string
	}{
		{Response{Status: 200, ContentType: kind, Body: []byte(" {\"n\": 12345678901234567890}\n")}, `{"n": 12345678901234567890}`},
		{Response{Status: 200, ContentType: kind, Body: []byte(`{"n":`)}, `"{\"n\":"`},
		{Response{Status: 200, ContentType: []byte("text/html"), Body: []byte("<b>1</b>")}, `"<b>1</b>"`},
		{Response{Status: 204}, "null"},
	}
	for _, tt := range tests {
		var got map[string]struct {
			Status int
			Body   json.RawMessage
		}
		tt.r.Name = "a"
		if err := json.Unmarshal(AppendObject(nil, []Response{tt.r}), &got); err != nil {
			t.Error(err)
		}
		if a := got["a"]; a.Status != tt.r.Status || string(a.Body) != tt.want {
			t.Errorf("got %d %s, want %s", a.Status, a.Body, tt.want)
		}
	}
}
