package main

import (
	"bytes"
	"net/http"
	"testing"
	"testing/synctest"
	"time"
)

// slowNode responds to every request after this time.
type slowNode time.Duration

func (n slowNode) RoundTrip(*http.Request) (*http.Response, error) {
	time.Sleep(time.Duration(n))
	return &http.Response{StatusCode: http.StatusOK, Body: http.NoBody}, nil
}

func TestASlowNodeIsNamedWhileItIsAwaited(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		for takes, want := range map[time.Duration]string{
			0:                       "",
			999 * time.Millisecond:  "",
			1001 * time.Millisecond: "waiting for node.test:7440 ...\r\x1b[K",
		} {
			var out bytes.Buffer
			resp, err := (&http.Client{Transport: waitingNote{next: slowNode(takes), out: &out}}).Get("http://node.test:7440")
			if err != nil {
				t.Fatal(err)
			}
			resp.Body.Close()
			time.Sleep(time.Minute) // no note may follow the response
			if out.String() != want {
				t.Errorf("after %v: %q, want %q", takes, out.String(), want)
			}
		}
	})
}
