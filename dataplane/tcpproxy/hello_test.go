package tcpproxy_test

import (
	"bytes"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"slices"
	"testing"
	"testing/iotest"

	"github.com/meshgw/meshgw/dataplane/tcpproxy"
)

// helloFor returns the record with which crypto/tls begins a connection to a server.
func helloFor(t *testing.T, name string) []byte {
	t.Helper()
	near, far := net.Pipe()
	defer far.Close()
	go tls.Client(near, &tls.Config{ServerName: name, InsecureSkipVerify: true}).Handshake()
	record := make([]byte, 16<<10)
	n, err := far.Read(record)
	if err != nil {
		t.Fatal(err)
	}
	return record[:n]
}

func splitRecord(record []byte, size int) (records []byte) {
	for part := range slices.Chunk(record[5:], size) {
		records = append(append(records, record[0], record[1], record[2], 0, byte(len(part))), part...)
	}
	return records
}

func TestTheServerNameIsReadWithoutWaitingForFurtherBytes(t *testing.T) {
	t.Parallel()
	hello := helloFor(t, "Mail.example.com")
	for name, tt := range map[string]struct {
		input []byte
		want  string
	}{
		"one record":          {hello, "mail.example.com"},
		"records of one byte": {splitRecord(hello, 1), "mail.example.com"},
		"a trailing dot":      {bytes.Replace(helloFor(t, "example.comX"), []byte("example.comX"), []byte("example.com."), 1), "example.com"},
		"no name":             {helloFor(t, ""), ""},
		"another protocol":    {[]byte("a"), ""},
		"a similar protocol":  {[]byte{22, 0}, ""},
		"another message":     {[]byte{22, 3, 1, 0, 1, 2}, ""},
		"an empty message":    {[]byte{22, 3, 1, 0, 4, 1, 0, 0, 0}, ""},
	} {
		for _, src := range []io.Reader{bytes.NewReader(tt.input), iotest.OneByteReader(bytes.NewReader(tt.input))} {
			if got, read, err := tcpproxy.ReadServerName(src, nil); got != tt.want || err != nil || !bytes.Equal(read, tt.input) {
				t.Errorf("%s: got %q and %v after %d of %d bytes, want %q", name, got, err, len(read), len(tt.input), tt.want)
			}
		}
	}
}

func TestNoByteOfATruncatedOrDamagedClientHelloIsLost(t *testing.T) {
	t.Parallel()
	hello := helloFor(t, "example.com")
	for i := range hello {
		if name, read, err := tcpproxy.ReadServerName(bytes.NewReader(hello[:i]), nil); name != "" || !errors.Is(err, io.EOF) || !bytes.Equal(read, hello[:i]) {
			t.Fatalf("the first %d bytes gave %q, %v and %d bytes", i, name, err, len(read))
		}
		damaged := bytes.Clone(hello)
		damaged[i] ^= 0xff
		src := bytes.NewBuffer(damaged)
		if _, read, _ := tcpproxy.ReadServerName(src, nil); !bytes.Equal(append(read, src.Bytes()...), damaged) {
			t.Fatalf("bytes were lost after byte %d was damaged", i)
		}
	}
}

func TestReadingAnEndlessClientHelloStops(t *testing.T) {
	t.Parallel()
	emptyRecords := bytes.Repeat([]byte{22, 3, 1, 0, 0}, 1<<18)
	if name, read, err := tcpproxy.ReadServerName(bytes.NewReader(emptyRecords), nil); name != "" || err != nil || len(read) > 128<<10 {
		t.Errorf("got %q and %v after %d bytes", name, err, len(read))
	}
}
