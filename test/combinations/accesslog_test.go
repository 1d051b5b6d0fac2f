package combinations

import (
	"bytes"
	"encoding/json"
	"slices"
	"sync"
)

// logLine is a line of the access log.
type logLine struct {
	Message   string `json:"msg"`
	RequestID string `json:"request_id"`
	Route     string `json:"route"`
	Tenant    string `json:"tenant"`
	Upstream  string `json:"upstream"`
	Path      string `json:"path"`
	Via       string `json:"via"` // the node of another region that has forwarded the request

	RequestHeaders map[string]string `json:"request_headers"`

	OutputTokens int `json:"output_tokens"`
	Charged      int `json:"charged"`
	Cost         int `json:"cost"`
}

// accessLog is the output of a node. It indexes the requests of the node's own clients, and keeps the other messages.
type accessLog struct {
	mu       sync.Mutex
	partial  []byte // the start of a line whose end has not arrived
	byID     map[string][]logLine
	byRoute  map[string]int
	messages []string
}

// Write implements io.Writer.
func (l *accessLog) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	rest := append(l.partial, p...) //nolint:gocritic // partial is replaced below
	for {
		text, after, isWhole := bytes.Cut(rest, []byte("\n"))
		if !isWhole {
			l.partial = rest
			return len(p), nil
		}
		rest = after
		var line logLine
		if json.Unmarshal(text, &line) != nil || line.Message != "request" {
			l.messages = append(l.messages, string(text))
		} else if line.Via == "" {
			l.byID[line.RequestID] = append(l.byID[line.RequestID], line)
			l.byRoute[line.Route]++
		}
	}
}

func (l *accessLog) linesOf(id string) []logLine {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.byID[id])
}

func (l *accessLog) count(route string) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.byRoute[route]
}

// lastMessages returns the latest lines that are not about requests.
func (l *accessLog) lastMessages() []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.messages[max(0, len(l.messages)-5):])
}

func (l *accessLog) forget() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.byID = map[string][]logLine{}
	l.byRoute = map[string]int{}
}
