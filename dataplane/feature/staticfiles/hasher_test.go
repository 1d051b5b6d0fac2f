package staticfiles_test

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/meshgw/meshgw/test/poll"
)

// sparse returns a directory with the file f, which has one byte in the middle of zeros.
func sparse(t *testing.T, size int64, middle string, modified time.Time) string {
	t.Helper()
	dir := t.TempDir()
	f, err := os.Create(dir + "/f")
	must(t, err)
	defer f.Close()
	must(t, f.Truncate(size))
	_, err = f.WriteAt([]byte(middle), size/2)
	must(t, err)
	must(t, os.Chtimes(f.Name(), modified, modified))
	return dir
}

func TestADownloadOfALargeFileResumesOnlyWithTheSameContent(t *testing.T) {
	t.Parallel()
	const size, part = 17 << 20, "Range: bytes=0-0"
	built := time.Unix(1, 0)
	// A request with an ETag waits for the hash, even on a slow machine.
	etag := serve(t, sparse(t, size, "a", built)).get(t, "/f", part, `If-None-Match: "other"`).header.Get("etag")
	if a := serve(t, sparse(t, size, "a", time.Now())).get(t, "/f", part, "If-Range: "+etag); a.status != 206 {
		t.Errorf("a later copy at another node: got %d, want 206", a.status)
	}
	if a := serve(t, sparse(t, size, "b", built)).get(t, "/f", part, "If-Range: "+etag); a.status != 200 {
		t.Errorf("other content with the same size and time: got %d, want 200", a.status)
	}
}

func TestAHugeFileIsServedBeforeItIsHashed(t *testing.T) {
	t.Parallel()
	const size, part = 1 << 40, "Range: bytes=0-0"
	g := serve(t, sparse(t, size, "a", time.Now()))
	etag := g.get(t, "/f", part).header.Get("etag")
	if !strings.HasPrefix(etag, `"local-`) {
		t.Fatalf("got the ETag %s, want a local ETag", etag)
	}
	if a := g.get(t, "/f", part, "If-Match: "+etag); a.status != 206 || a.header.Get("etag") != etag {
		t.Errorf("with the local ETag: %d %v", a.status, a.header)
	}
}

func TestALargeFileKeepsTheETagOfItsFirstResponse(t *testing.T) {
	t.Parallel()
	const size, part = 257 << 20, "Range: bytes=0-0" // too large for the first request to wait
	dir := sparse(t, size, "a", time.Now())
	hurried, prepared := serve(t, dir), serve(t, dir)
	local := hurried.get(t, "/f", part).header.Get("etag")
	for _, g := range []*gateway{hurried, prepared} {
		poll.Until(t, "the file is hashed", func() bool {
			return g.get(t, "/f", `If-Match: "none"`).status == 412 && g.Metric("meshgw_files_hashed_bytes_total") == size
		})
	}
	hash := prepared.get(t, "/f", part, `If-None-Match: "other"`).header.Get("etag")
	if !strings.HasPrefix(local, `"local-`) || strings.HasPrefix(hash, `"local-`) {
		t.Fatalf("got the ETags %s and %s, want a local ETag and a hash", local, hash)
	}
	if a := hurried.get(t, "/f", part, "If-Range: "+hash); a.status != 206 || a.header.Get("etag") != hash {
		t.Errorf("a download from another node: got %d %v, want 206 with its own ETag", a.status, a.header)
	}
	if got := hurried.get(t, "/f", part).header.Get("etag"); got != local {
		t.Errorf("the ETag changed from %s to %s", local, got)
	}
}
