//go:build linux

package main

import (
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"strconv"
	"time"
)

const (
	mib          = 1 << 20
	downloadSize = 64 * mib
	uploadSize   = 16 * mib
	eventPause   = 20 * time.Millisecond
)

// service is the upstream of the workloads. It listens at p.Addr and at checkedAddrs, and with TLS at p.SecureAddr.
func service(p plan) error {
	failed := make(chan error, 2+checkedEndpoints)
	handler := serviceHandler()
	go func() { failed <- http.ListenAndServeTLS(p.SecureAddr, p.Certificate, p.Certificate, handler) }()
	for _, addr := range append(checkedAddrs(), p.Addr) {
		go func() { failed <- http.ListenAndServe(addr, handler) }()
	}
	return <-failed
}

func serviceHandler() http.Handler {
	noise := make([]byte, mib)
	_, _ = rand.NewChaCha8([32]byte{}).Read(noise) // Read never fails
	mux := http.NewServeMux()
	mux.Handle("/", repeated("application/octet-stream", noise[:1<<10], 1))
	mux.Handle("/tiny", repeated("application/octet-stream", noise[:20], 1))
	mux.Handle("/download", repeated("application/octet-stream", noise, downloadSize/mib))
	mux.Handle("/json", repeated("application/json", catalogue(), 1))
	mux.HandleFunc("/events", sendEvents)
	mux.HandleFunc("/websocket", echo)
	return mux
}

// catalogue returns 32 KiB of JSON lines that compress as the response of a typical API does.
func catalogue() (text []byte) {
	random := rand.New(rand.NewPCG(1, 1))
	for len(text) < 32<<10 {
		text = fmt.Appendf(text, `{"id":%d,"name":"article %d","price":%.2f,"tags":["a%d","b%d"]}`+"\n",
			random.Int32(), random.IntN(9999), random.Float64()*99, random.IntN(50), random.IntN(50))
	}
	return text[:32<<10]
}

// repeated reads the request's body, and responds with a body that repeats block.
func repeated(contentType string, block []byte, times int) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if _, err := io.Copy(io.Discard, r.Body); err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		w.Header().Set("Content-Type", contentType)
		w.Header().Set("Content-Length", strconv.Itoa(len(block)*times))
		for range times {
			if _, err := w.Write(block); err != nil {
				return
			}
		}
	}
}

// sendEvents sends small server-sent events at the pace of a language model, until the client leaves.
func sendEvents(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Type", "text/event-stream")
	w.Header().Set("X-Accel-Buffering", "no") // nginx would otherwise hold the events back
	for r.Context().Err() == nil {
		_, err := io.WriteString(w, `data: {"choices":[{"delta":{"content":"word "}}]}`+"\n\n")
		if err != nil || http.NewResponseController(w).Flush() != nil {
			return
		}
		time.Sleep(eventPause)
	}
}

// The sample key of RFC 6455 and its answer. The proxies do not read WebSocket frames, so the messages have no framing.
const webSocketKey, webSocketAccept = "dGhlIHNhbXBsZSBub25jZQ==", "s3pPLMBiTxaQ9kYGzzhZRbK+xOo="

// echo accepts a WebSocket handshake, and sends back all that it then receives.
func echo(w http.ResponseWriter, _ *http.Request) {
	conn, _, err := http.NewResponseController(w).Hijack()
	if err != nil {
		return
	}
	defer func() { _ = conn.Close() }()
	const head = "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n"
	_, err = io.WriteString(conn, head+"Sec-WebSocket-Accept: "+webSocketAccept+"\r\n\r\n")
	if err == nil {
		// The wrappers prevent splice, which is slower for small messages.
		_, _ = io.Copy(struct{ io.Writer }{conn}, struct{ io.Reader }{conn})
	}
}
