package traffic

import (
	"net/http"
	"testing"
	"time"

	"github.com/meshgw/meshgw/internal/telemetry"
)

func TestTheNewestRecordsOfAReusedIDAreShown(t *testing.T) {
	const newest = maxRecordsPerID + 10
	l := RequestLister{Ring: telemetry.NewRing(0, 0)}
	for version := range uint64(newest + 1) {
		l.Ring.Put(&telemetry.Record{RequestID: []byte("again"), Start: time.Now(), Status: http.StatusOK, Version: version}, false)
	}
	seen := l.requestSeen("again")
	if len(seen) != maxRecordsPerID {
		t.Fatalf("got %d records, want %d", len(seen), maxRecordsPerID)
	}
	if got := seen[len(seen)-1].RoutesVersion; got != newest {
		t.Errorf("the last record is number %d, want %d", got, newest)
	}
}
