package proxy_test

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"sync"
	"testing"

	"github.com/meshgw/meshgw/dataplane"
)

func TestUnixSocketThatBecomesALinkAfterItsCheckIsNotFollowed(t *testing.T) {
	t.Parallel()
	dir := socketDir(t)
	path, private := filepath.Join(dir, "app.sock"), filepath.Join(socketDir(t), "private.sock")
	serveSocket(t, private, func(http.ResponseWriter, *http.Request) { t.Error("the private socket got a request") })
	spec := serveSocket(t, path, func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "app") })
	replace := sync.OnceValue(func() error { return errors.Join(os.Rename(path, path+".old"), os.Symlink(private, path)) })
	g := startGateway(t, dataplane.Config{SocketDirs: []string{dir}, Dial: func(ctx context.Context, network, address string) (net.Conn, error) {
		if err := replace(); err != nil {
			return nil, err
		}
		return new(net.Dialer).DialContext(ctx, network, address)
	}}, spec)
	if status, body := getShop(t, g); status != 200 || body != "app" {
		t.Errorf("got %d %s", status, body)
	}
}
