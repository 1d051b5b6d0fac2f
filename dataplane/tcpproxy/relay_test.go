package tcpproxy_test

import (
	"errors"
	"io"
	"net"
	"os"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/meshgw/meshgw/dataplane/budget"
	"github.com/meshgw/meshgw/dataplane/tcpproxy"
)

// join starts a relay with the default timeouts, and returns the far ends of its connections and a channel with its
// error.
func join(memory *budget.Account) (client, endpoint net.Conn, ended <-chan error) {
	client, nearClient := net.Pipe()
	endpoint, nearEndpoint := net.Pipe()
	result := make(chan error, 1)
	tcpproxy.New(tcpproxy.Config{
		Client:   tcpproxy.Side{Conn: nearClient, MaxStall: tcpproxy.DefaultMaxStall},
		Endpoint: tcpproxy.Side{Conn: nearEndpoint, MaxStall: tcpproxy.DefaultMaxStall},
		Idle:     tcpproxy.DefaultIdle,
		Memory:   memory,
		Done: func(r tcpproxy.Result) {
			nearClient.Close()
			nearEndpoint.Close()
			result <- r.Err
		},
	}).Start()
	return client, endpoint, result
}

func TestATunnelLastsAsLongAsOneSideSpeaks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		begun := time.Now()
		client, endpoint, ended := join(new(budget.Account))
		go io.Copy(io.Discard, client)
		for range 3 {
			time.Sleep(50 * time.Minute)
			io.WriteString(endpoint, "ping")
		}
		if err := <-ended; !errors.Is(err, os.ErrDeadlineExceeded) || time.Since(begun) != 3*50*time.Minute+time.Hour {
			t.Errorf("the tunnel ended after %s with %v, want a timeout an hour after the last message", time.Since(begun), err)
		}
	})
}

func TestATunnelEndsIfItsEndpointAcceptsNothingForAMinute(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		client, endpoint, ended := join(new(budget.Account))
		go client.Write(make([]byte, 1<<20))
		for range 5 { // a slow endpoint is not stalled
			time.Sleep(50 * time.Second)
			io.CopyN(io.Discard, endpoint, 16<<10)
		}
		stalled := time.Now()
		err := <-ended
		if took := time.Since(stalled); !errors.Is(err, os.ErrDeadlineExceeded) || took < time.Minute || took > time.Minute+2*time.Second {
			t.Errorf("the tunnel ended after %s with %v, want a timeout after a minute", took, err)
		}
	})
}

func TestALargeBufferIsGivenBackWhileSmallMessagesFollow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		memory, account := budget.New(1<<30, new(atomic.Int64), 0), new(budget.Account)
		account.Open(memory)
		client, endpoint, ended := join(account)
		go io.Copy(io.Discard, endpoint)
		send := func(size int) int64 {
			client.Write(make([]byte, size))
			synctest.Wait()
			return memory.Used()
		}
		time.Sleep(time.Second) // the direction from the endpoint stays silent, and gives back its buffer
		small := send(1)
		if large := send(64 << 10); large <= small {
			t.Errorf("a large message holds %d bytes, want more than the %d of a small message", large, small)
		}
		for range 5 {
			time.Sleep(300 * time.Millisecond)
			send(1)
		}
		if got := memory.Used(); got != small {
			t.Errorf("small messages hold %d bytes, want %d", got, small)
		}
		client.Close()
		<-ended
		if got := memory.Used(); got != 0 {
			t.Errorf("the ended tunnel holds %d bytes", got)
		}
	})
}
