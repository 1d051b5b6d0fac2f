//go:build linux

package main

import (
	"bufio"
	"bytes"
	"crypto/tls"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
)

// carried is the traffic that went through a proxy.
type carried struct {
	Units int64 // requests, events or messages
	Bytes int64 // the size of all response bodies
}

// A trafficClient sends traffic to the addresses of p until the given time, and adds it to sum.
type trafficClient func(p plan, until time.Time, sum *carried) error

// traffic plays the clients of the workload that p names.
func traffic(p plan) error {
	all := workloads()
	for _, c := range sizeCases() {
		all = append(all, c.workload)
	}
	for _, w := range all {
		if w.name == p.Workload {
			sum, err := w.carry(p)
			if err != nil {
				return err
			}
			return tell(sum)
		}
	}
	return fmt.Errorf("no workload is called %q", p.Workload)
}

// carry runs all clients of the workload at the same time, for p.Length.
func (w workload) carry(p plan) (sum carried, err error) {
	each := make([]carried, w.clients)
	until := time.Now().Add(p.Length)
	client := w.client()
	var clients errgroup.Group
	for i := range each {
		clients.Go(func() error { return client(p, until, &each[i]) })
	}
	err = clients.Wait()
	for _, c := range each {
		sum.Units += c.Units
		sum.Bytes += c.Bytes
	}
	return sum, err
}

// requests describes clients that send one request after another.
type requests struct {
	path       string
	upload     int // the size of the body; zero sends GET requests
	tls, http2 bool
	gzip       bool
	once       bool   // each request has its own connection
	serverName string // if set, handshakes name it, and offer only X25519, which all proxies support
	agent      string // the User-Agent, if not Go's
	tokens     bool   // each request has the JWT of a random user
}

// client returns a client whose copies share their connections, so that HTTP/2 multiplexes their requests.
func (q requests) client() trafficClient {
	transport := &http.Transport{
		TLSClientConfig:     &tls.Config{InsecureSkipVerify: true}, // the benchmark made the certificate
		ForceAttemptHTTP2:   q.http2,
		DisableKeepAlives:   q.once,
		DisableCompression:  true,
		MaxIdleConnsPerHost: 64,
	}
	if q.serverName != "" {
		transport.TLSClientConfig.ServerName = q.serverName
		transport.TLSClientConfig.CurvePreferences = []tls.CurveID{tls.X25519}
	}
	body := make([]byte, q.upload)
	var once sync.Once
	var headers []http.Header
	var readErr error
	return func(p plan, until time.Time, sum *carried) error {
		once.Do(func() { headers, readErr = q.headers(p) })
		if readErr != nil {
			return readErr
		}
		for buffer := make([]byte, 256<<10); time.Now().Before(until); sum.Units++ {
			n, err := q.send(transport, p, headers[rand.IntN(len(headers))], body, buffer)
			if err != nil {
				return err
			}
			sum.Bytes += n
		}
		return nil
	}
}

// headers returns the headers from which each request takes one at random.
func (q requests) headers(p plan) (all []http.Header, err error) {
	common := http.Header{}
	if q.gzip {
		common.Set("Accept-Encoding", "gzip")
	}
	if q.agent != "" {
		common.Set("User-Agent", q.agent)
	}
	if !q.tokens {
		return []http.Header{common}, nil
	}
	text, err := os.ReadFile(filepath.Join(p.Tokens, "tokens"))
	for token := range strings.FieldsSeq(string(text)) {
		header := common.Clone()
		header.Set("Authorization", "Bearer "+token)
		all = append(all, header)
	}
	return all, err
}

// send sends one request, and returns the size of the response's body. A response of the wrong kind is an error.
func (q requests) send(transport *http.Transport, p plan, header http.Header, body, buffer []byte) (int64, error) {
	method := http.MethodGet
	url := "http://" + p.Addr + q.path
	if q.upload > 0 {
		method = http.MethodPost
	}
	if q.tls {
		url = "https://" + p.SecureAddr + q.path
	}
	req, err := http.NewRequest(method, url, bytes.NewReader(body))
	if err != nil {
		return 0, err
	}
	req.Header = header
	resp, err := transport.RoundTrip(req)
	if err != nil {
		return 0, err
	}
	defer func() { _ = resp.Body.Close() }()
	encoding := resp.Header.Get("Content-Encoding")
	if resp.StatusCode != http.StatusOK || q.http2 != (resp.ProtoMajor == 2) || q.gzip != (encoding == "gzip") {
		return 0, fmt.Errorf(
			"%s: unexpected response %s %s with Content-Encoding %q",
			url,
			resp.Proto,
			resp.Status,
			encoding,
		)
	}
	return io.CopyBuffer(struct{ io.Writer }{io.Discard}, resp.Body, buffer) // io.Discard would read in smaller pieces
}

// followEvents reads one stream of server-sent events.
func followEvents(p plan, until time.Time, sum *carried) error {
	resp, err := http.Get("http://" + p.Addr + "/events")
	if err != nil {
		return err
	}
	defer func() { _ = resp.Body.Close() }()
	for lines := bufio.NewReader(resp.Body); time.Now().Before(until); {
		line, err := lines.ReadString('\n')
		if err != nil {
			return fmt.Errorf("the event stream with status %s ended: %w", resp.Status, err)
		}
		if strings.HasPrefix(line, "data:") {
			sum.Units++
		}
	}
	return nil
}

// exchangeMessages sends messages of 128 bytes over one WebSocket connection, and waits for the echo of each.
func exchangeMessages(p plan, until time.Time, sum *carried) error {
	conn, err := net.Dial("tcp", p.Addr)
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close() }()
	const handshake = "GET /websocket HTTP/1.1\r\nHost: localhost\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n" +
		"Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: " + webSocketKey + "\r\n\r\n"
	if _, err := io.WriteString(conn, handshake); err != nil {
		return err
	}
	received := bufio.NewReader(conn)
	resp, err := http.ReadResponse(received, nil)
	if err != nil {
		return err
	}
	defer func() { _ = resp.Body.Close() }()
	if resp.StatusCode != http.StatusSwitchingProtocols {
		return fmt.Errorf("the WebSocket handshake got %s", resp.Status)
	}
	for message := make([]byte, 128); time.Now().Before(until); sum.Units++ {
		if _, err := conn.Write(message); err != nil {
			return err
		}
		if _, err := io.ReadFull(received, message); err != nil {
			return err
		}
	}
	return nil
}
