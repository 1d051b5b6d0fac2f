package endpoint

import (
	"fmt"
	"net"
	"os"
	"testing"
)

func TestAFailedCheckIsReportedWithTheSameWordsEachTime(t *testing.T) {
	t.Parallel()
	for port := range 2 {
		err := &net.OpError{
			Op: "read", Net: "tcp", Err: os.ErrDeadlineExceeded,
			Source: &net.TCPAddr{IP: net.IPv4(10, 0, 0, 1), Port: 50_000 + port}, Addr: &net.TCPAddr{IP: net.IPv4(10, 0, 0, 2), Port: 80},
		}
		if got, want := failureOf(fmt.Errorf("response: %w", err)), "response: read tcp 10.0.0.2:80: i/o timeout"; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
