//go:build llm

package llm

import (
	"bufio"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/test/nodetest"
	"github.com/meshgw/meshgw/test/programs"
)

const (
	streamRoutes = `
upstreams: [{name: model, endpoints: [%q]}]
limits: [{name: tokens, rate: 1000000000/d, cost: llm_tokens}]
routes:
  - {name: plain, match: [{path: /plain}], upstream: model}
  - {name: limited, match: [{path: /limited}], upstream: model, limits: [tokens]}
`
	chatEvent = `data: {"id":"chatcmpl-B9MBs8CjcvOU2jLn4n570S5qMJKcT","object":"chat.completion.chunk","created":1730000000,"model":"gpt-4o-2024-08-06",` +
		`"system_fingerprint":"fp_44709d6fcb","choices":[{"index":0,"delta":{"content":" Hello"},"logprobs":null,"finish_reason":null}],"usage":null}` + "\n\n"
)

// The test compares the CPU time of a node, and not the elapsed time, so other work on the machine matters little.
func TestATokenLimitAddsLittleCPUTimeToAStream(t *testing.T) {
	meshgw := programs.Build(t, programs.Meshgw)
	for name, s := range map[string]*stream{
		"one event at a time":       {events: 5000, received: make(chan struct{}, 1)},
		"as fast as the server can": {events: 20_000},
	} {
		t.Run(name, func(t *testing.T) {
			service := httptest.NewServer(s)
			t.Cleanup(service.Close)
			node := nodetest.Start(t, nodetest.Config{Program: meshgw, Routes: fmt.Sprintf(streamRoutes, service.URL), Args: []string{"--shed-cpu", "0"}})
			seconds := map[string]float64{}
			for seconds["/plain"] < 2 { // the kernel counts in hundredths of a second
				for _, path := range []string{"/plain", "/limited", "/limited", "/plain"} {
					before := cpuSeconds(t, node)
					s.read(t, "http://"+node.Listen.HTTP+path)
					seconds[path] += cpuSeconds(t, node) - before
				}
			}
			ratio := seconds["/limited"] / seconds["/plain"]
			t.Logf("a stream with the limit takes %.2f times the CPU time", ratio)
			if ratio > 1.3 {
				t.Error("want at most 1.3")
			}
		})
	}
}

// stream is a server of chat events and its client.
type stream struct {
	events   int
	received chan struct{} // if it is not nil, the server waits until the client has received each event
}

func (s *stream) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Type", "text/event-stream")
	for range s.events {
		io.WriteString(w, chatEvent)
		http.NewResponseController(w).Flush()
		if s.received != nil {
			select {
			case <-s.received:
			case <-r.Context().Done():
				return
			}
		}
	}
}

func (s *stream) read(t *testing.T, url string) {
	t.Helper()
	response, err := http.Post(url, "application/json", nil)
	check(t, err)
	defer response.Body.Close()
	events := 0
	for lines := bufio.NewScanner(response.Body); lines.Scan(); {
		if len(lines.Bytes()) > 0 {
			continue
		}
		events++
		if s.received != nil {
			s.received <- struct{}{}
		}
	}
	if events != s.events {
		t.Fatalf("got %d events, want %d", events, s.events)
	}
}

// cpuSeconds reads the node's CPU time from the kernel. Asking the node would cost more than a short stream.
func cpuSeconds(t *testing.T, node *nodetest.Node) float64 {
	t.Helper()
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", node.PID()))
	check(t, err)
	var user, system float64
	_, err = fmt.Sscan(strings.Join(strings.Fields(string(stat))[13:15], " "), &user, &system)
	check(t, err)
	return (user + system) / 100
}
