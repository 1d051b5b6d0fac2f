package node

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/meshgw/meshgw/internal/loop"
	"github.com/meshgw/meshgw/test/meshtest"
)

// simulatedNode is a node on a simulated network.
type simulatedNode struct {
	*Node
	host     *meshtest.Host
	adminURL string
	client   *http.Client
	stop     context.CancelFunc
	ended    chan struct{}
}

func startSimulatedNode(t *testing.T, network *meshtest.Network, number int) *simulatedNode {
	t.Helper()
	ip := fmt.Sprint("10.0.0.", number)
	cfg := testNodeConfig(t, ip)
	cfg.Node.Name = fmt.Sprint("n", number)
	cfg.Listen.HTTP, cfg.Listen.Admin, cfg.Gossip.Bind = ip+":8080", ip+":9901", ip+":7946"
	cfg.Insecure = true
	if number > 1 {
		cfg.Gossip.Join = []string{"10.0.0.1:7946"}
	}
	host, caller := network.Host(ip), network.Host("10.0.1.1")
	dial := func(ctx context.Context, _, addr string) (net.Conn, error) { return caller.Dial(ctx, addr) }
	ctx, stop := context.WithCancel(t.Context())
	n := &simulatedNode{
		Node:     New(cfg, "test", noLog()).WithEnvironment(Environment{Gossip: host, Listen: host.ListenStream}),
		host:     host,
		adminURL: "http://" + cfg.Listen.Admin,
		client:   &http.Client{Transport: &http.Transport{DialContext: dial, DisableKeepAlives: true}, Timeout: time.Minute},
		stop:     stop,
		ended:    make(chan struct{}),
	}
	go func() {
		defer close(n.ended)
		if err := n.Run(ctx); err != nil {
			t.Error(err)
		}
	}()
	t.Cleanup(func() {
		<-n.ended
		time.Sleep(time.Minute) // timers of memberlist run out
	})
	time.Sleep(10 * time.Second)
	if ok, why := n.Ready(); !ok {
		t.Fatal(why)
	}
	return n
}

// call returns the body of a response with the status 200.
func (n *simulatedNode) call(method, path string, body io.Reader) (text string, ok bool) {
	r, _ := http.NewRequest(method, n.adminURL+path, body)
	r.Header.Set("Content-Type", "application/json")
	response, err := n.client.Do(r)
	if err != nil {
		return "", false
	}
	defer response.Body.Close()
	data, err := io.ReadAll(response.Body)
	return string(data), err == nil && response.StatusCode == http.StatusOK
}

// slowBody sends a body after a pause, so that its request is in progress meanwhile.
type slowBody struct {
	io.Reader
	pause time.Duration
}

func (b *slowBody) Read(p []byte) (int, error) {
	time.Sleep(b.pause)
	b.pause = 0
	return b.Reader.Read(p)
}

func TestEveryChangeThatAStoppingNodeAcknowledgesReachesAnotherNode(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		network := meshtest.NewNetwork(1)
		unreachable := startSimulatedNode(t, network, 1)
		staying := startSimulatedNode(t, network, 2)
		leaving := startSimulatedNode(t, network, 3)
		network.Lose(1, 0) // only streams can carry the changes
		leaving.stop()
		network.Split([]*meshtest.Host{unreachable.host}, []*meshtest.Host{staying.host, leaving.host})

		kinds := []struct{ path, body, list string }{
			{"/v1/tenants/NAME/create", `{"plan": "free"}`, "/v1/tenants"},
			{"/v1/bans", `{"cidr": "203.0.113.NUMBER/32", "for": "1h", "reason": "NAME"}`, "/v1/bans"},
			{"/v1/routes", `{"routes": [{"name": "NAME", "hosts": ["NAME.test"], "respond": {"status": 200}}]}`, "/v1/routes"},
		}
		var acknowledged sync.Map // the path of the list, by the name of the change
		var callers sync.WaitGroup
		for i := 0; !loop.IsClosed(leaving.ended); i++ {
			kind := kinds[i%len(kinds)]
			name := fmt.Sprintf("change-%d-of-many", i)
			fill := strings.NewReplacer("NAME", name, "NUMBER", fmt.Sprint(i))
			callers.Go(func() {
				body := &slowBody{strings.NewReader(fill.Replace(kind.body)), time.Duration(i%4) * time.Second}
				if _, ok := leaving.call(http.MethodPost, fill.Replace(kind.path), body); ok {
					acknowledged.Store(name, kind.list)
				}
			})
			time.Sleep(200 * time.Millisecond)
		}
		callers.Wait()

		for _, kind := range kinds {
			list, _ := staying.call(http.MethodGet, kind.list, nil)
			count := 0
			for name, path := range acknowledged.Range {
				if path != kind.list {
					continue
				}
				count++
				if !strings.Contains(list, name.(string)) {
					t.Errorf("%s lacks %s", kind.list, name)
				}
			}
			if count == 0 {
				t.Errorf("no call of %s was acknowledged", kind.path)
			}
		}
	})
}
