//go:build linux

package main

import (
	"bufio"
	"bytes"
	"crypto/tls"
	"fmt"
	"io"
	"net"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
)

// http2Client is one connection of a client that costs little: nothing runs beside
// its reader, and what it writes leaves when there is nothing more to read.
type http2Client struct {
	conn    net.Conn
	framer  *http2.Framer
	in      *bufio.Reader
	out     *bufio.Writer
	block   bytes.Buffer // the output of the encoder
	encoder *hpack.Encoder
	last    uint32 // the ID of the last stream
	scheme  string
}

// dial connects from local, over TLS where secure is true. The protocol is HTTP/2 or
// HTTP/1.1.
func dial(addr string, local net.Addr, secure bool, protocol string) (net.Conn, error) {
	d := &net.Dialer{LocalAddr: local}
	if !secure {
		return d.Dial("tcp4", addr)
	}
	// The benchmark has made the certificate itself.
	return tls.DialWithDialer(d, "tcp4", addr, &tls.Config{InsecureSkipVerify: true, NextProtos: []string{protocol}})
}

func newHTTP2Client(addr string, local net.Addr, secure bool) (*http2Client, error) {
	conn, err := dial(addr, local, secure, "h2")
	if err != nil {
		return nil, err
	}
	c := &http2Client{
		conn:   conn,
		in:     bufio.NewReaderSize(conn, 4<<10),
		out:    bufio.NewWriterSize(conn, 16<<10),
		last:   ^uint32(0),
		scheme: "http",
	}
	if secure {
		c.scheme = "https"
	}
	c.framer = http2.NewFramer(c.out, c.in)
	c.framer.SetReuseFrames()
	c.framer.ReadMetaHeaders = hpack.NewDecoder(4<<10, nil)
	c.encoder = hpack.NewEncoder(&c.block)
	const most = 1<<31 - 1 // a window so large that no run needs an update
	_, _ = io.WriteString(c.out, http2.ClientPreface)
	_ = c.framer.WriteSettings(
		http2.Setting{ID: http2.SettingEnablePush, Val: 0},
		http2.Setting{ID: http2.SettingInitialWindowSize, Val: most},
	)
	_ = c.framer.WriteWindowUpdate(0, most-65535)
	return c, c.out.Flush() // Flush also reports the errors of the earlier writes
}

// open begins a stream.
func (c *http2Client) open(end bool, fields ...hpack.HeaderField) (stream uint32, err error) {
	c.block.Reset()
	for _, f := range fields {
		_ = c.encoder.WriteField(f) // into memory
	}
	c.last += 2
	return c.last, c.framer.WriteHeaders(http2.HeadersFrameParam{
		StreamID:      c.last,
		BlockFragment: c.block.Bytes(),
		EndStream:     end,
		EndHeaders:    true,
	})
}

// next returns the next frame that belongs to a stream, valid until the call after
// it. A stream that is reset is an error, and so is a connection that is closed.
func (c *http2Client) next() (http2.Frame, error) {
	for {
		if c.in.Buffered() == 0 {
			if err := c.out.Flush(); err != nil {
				return nil, err
			}
		}
		frame, err := c.framer.ReadFrame()
		if err != nil {
			return nil, err
		}
		switch f := frame.(type) {
		case *http2.SettingsFrame:
			if f.IsAck() {
				continue
			}
			if size, ok := f.Value(http2.SettingHeaderTableSize); ok {
				c.encoder.SetMaxDynamicTableSizeLimit(size)
			}
			err = c.framer.WriteSettingsAck()
		case *http2.PingFrame:
			if !f.IsAck() {
				err = c.framer.WritePing(true, f.Data)
			}
		case *http2.RSTStreamFrame:
			if f.ErrCode != http2.ErrCodeNo { // NO_ERROR follows a response that did not wait for the whole request
				err = fmt.Errorf("stream %d was reset: %v", f.StreamID, f.ErrCode)
			}
		case *http2.GoAwayFrame:
			err = fmt.Errorf("the connection is being closed: %v %s", f.ErrCode, f.DebugData())
		case *http2.MetaHeadersFrame, *http2.DataFrame:
			return frame, nil
		}
		if err != nil {
			return nil, err
		}
	}
}

// ask begins a stream with a GET request.
func (c *http2Client) ask(host, path string, more ...hpack.HeaderField) (stream uint32, err error) {
	return c.open(true, append([]hpack.HeaderField{
		{Name: ":method", Value: "GET"},
		{Name: ":scheme", Value: c.scheme},
		{Name: ":authority", Value: host},
		{Name: ":path", Value: path},
	}, more...)...)
}

// get asks for path, and reads the answer to its end.
func (c *http2Client) get(host, path string) error {
	_, err := c.ask(host, path)
	for err == nil {
		var frame http2.Frame
		if frame, err = c.next(); err != nil {
			return err
		}
		if f, ok := frame.(*http2.MetaHeadersFrame); ok && f.PseudoValue("status") != "200" {
			return fmt.Errorf("%s answered %s", path, f.PseudoValue("status"))
		}
		if frame.Header().Flags.Has(http2.FlagDataEndStream) { // the same bit in both kinds of frames
			return c.out.Flush()
		}
	}
	return err
}
