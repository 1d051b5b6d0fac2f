package node

import (
	"net/http"
	"testing"
	"time"

	"github.com/meshgw/meshgw/internal/telemetry"
	"github.com/meshgw/meshgw/node/settings"
)

func TestTheNewestRecordsOfAReusedIDAreShown(t *testing.T) {
	const newest = maxRecordsPerID + 10
	n := New(settings.Config{}, "test", noLog())
	n.observability = &observability{requests: telemetry.NewRing(0, 0)}
	for version := range uint64(newest + 1) {
		n.observability.requests.Put(&telemetry.Record{RequestID: []byte("again"), Start: time.Now(), Status: http.StatusOK, Version: version}, false)
	}
	seen := n.requestSeen("again")
	if len(seen) != maxRecordsPerID {
		t.Fatalf("got %d records, want %d", len(seen), maxRecordsPerID)
	}
	if got := seen[len(seen)-1].RoutesVersion; got != newest {
		t.Errorf("the last record is number %d, want %d", got, newest)
	}
}
