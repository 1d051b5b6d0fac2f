//go:build servers

package servers

import (
	"bytes"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/meshgw/meshgw/test/docpage"
	"github.com/meshgw/meshgw/test/poll"
	"github.com/meshgw/meshgw/test/proxytest"
	"github.com/meshgw/meshgw/test/repo"
	"github.com/meshgw/meshgw/test/rig"
)

// startPython runs a shell command in a directory with the files, and returns the address that has replaced listen in it.
func startPython(t *testing.T, command, listen string, files map[string]string, env ...string) string {
	t.Helper()
	dir := t.TempDir()
	for name, text := range files {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	address := fmt.Sprint("127.0.0.1:", rig.FreePort(t))
	words := strings.Fields(strings.ReplaceAll(command, listen, address))
	server := exec.Command(words[0], words[1:]...)
	server.Dir = dir
	server.Env = append(env, "HOME="+dir)
	server.Stderr = t.Output()
	process, err := rig.Start(server)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = process.Stop(poll.Patience) })
	poll.Until(t, words[0]+" serves", func() bool {
		response, err := http.Get("http://" + address)
		return err == nil && response.Body.Close() == nil
	})
	return address
}

const djangoSite = `
import hashlib
from django.conf import settings
from django.core.wsgi import get_wsgi_application
from django.http import HttpResponse
from django.urls import path

settings.configure(
    ROOT_URLCONF=__name__, ALLOWED_HOSTS=["*"], SECRET_KEY="test", DATA_UPLOAD_MAX_MEMORY_SIZE=None,
    MIDDLEWARE=["django.middleware.common.CommonMiddleware"],
)
urlpatterns = [path("", lambda request: HttpResponse(hashlib.sha256(request.body).hexdigest()))]
application = get_wsgi_application()
`

// pause is a reader that ends after a time.
type pause time.Duration

func (p pause) Read([]byte) (int, error) {
	time.Sleep(time.Duration(p))
	return 0, io.EOF
}

func TestDjangoGetsAChunkedBodyOrTheClientGetsAnError(t *testing.T) {
	for _, command := range []string{"gunicorn --bind LISTEN shop", "pyuwsgi --http-socket LISTEN --module shop --die-on-term"} {
		t.Run(strings.Fields(command)[0], func(t *testing.T) {
			t.Parallel()
			address := startPython(t, command, "LISTEN", map[string]string{"shop.py": djangoSite})
			g := proxytest.Start(t, proxytest.Config{Routes: `routes: [{name: shop, max_body: 0, upstream: "http://` + address + `"}]`})
			put := func(body []byte, wait time.Duration) (proxytest.Response, error) {
				chunked := io.MultiReader(bytes.NewReader(body[:10]), pause(wait), bytes.NewReader(body[10:]))
				return g.Do(g.NewRequest(http.MethodPut, "/", chunked))
			}
			for size, wait := range map[int]time.Duration{20: 0, 21: 5 * time.Second, 3 << 20: 0} {
				body := bytes.Repeat([]byte("x"), size)
				if got, err := put(body, wait); err != nil || got.Body != fmt.Sprintf("%x", sha256.Sum256(body)) {
					t.Errorf("%d bytes with a pause of %v got %d %q and %v, want their hash", size, wait, got.Status, got.Body, err)
				}
			}
			if got, err := put(make([]byte, 30<<20), 0); err != nil || got.Status != http.StatusBadGateway {
				t.Errorf("30 MiB got %d %q and %v, want 502", got.Status, got.Body, err)
			}
		})
	}
}

// serveRecipe runs the auth service and the route file of a section of the guide to forward auth. The upstream responds
// with the request's body.
func serveRecipe(t *testing.T, section string, files map[string]string, env ...string) *proxytest.Gateway {
	t.Helper()
	page, err := docpage.Read(repo.Path(t, "docs/forward-auth.md"))
	if err != nil {
		t.Fatal(err)
	}
	blocks := map[string]string{}
	for _, b := range page.Blocks {
		if b.Section == section {
			blocks[b.Language] = b.Text
		}
	}
	name, _, _ := strings.Cut(strings.TrimPrefix(blocks["python"], "# "), "\n")
	files[name] = blocks["python"]
	_, command, _ := strings.Cut(blocks["sh"], "\n") // the first line installs the packages
	const listen = "127.0.0.1:9002"
	address := startPython(t, command, listen, files, env...)
	return proxytest.Start(t, proxytest.Config{
		Routes: strings.NewReplacer(listen, address, "http://127.0.0.1:3000", "${SERVICE}").Replace(blocks["yaml"]),
		Service: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			_, _ = io.Copy(w, r.Body)
		}),
	})
}

// expectPost sends a chunked POST. If the status is 200, the upstream must have got the body.
func expectPost(t *testing.T, g *proxytest.Gateway, status int, target, body string, headers ...string) {
	t.Helper()
	headers = append(headers, "Content-Type: application/json")
	got, err := g.Do(g.NewRequest(http.MethodPost, target, io.MultiReader(strings.NewReader(body)), headers...))
	if err != nil || got.Status != status || (got.Body == body) != (status == http.StatusOK) {
		t.Errorf("%s with %s got %d %q and %v, want %d", target, body, got.Status, got.Body, err, status)
	}
}

func TestTheRecipeForOpenAPIRejectsInvalidRequests(t *testing.T) {
	t.Parallel()
	g := serveRecipe(t, "Validate requests against OpenAPI", map[string]string{"openapi.yaml": `
openapi: 3.1.0
info: {title: Orders, version: "1"}
paths:
  /orders:
    post:
      parameters: [{name: copies, in: query, schema: {type: integer}}]
      requestBody:
        required: true
        content:
          application/json:
            schema: {type: object, required: [amount], properties: {amount: {type: integer}}}
      responses: {"200": {description: The order.}}
`})
	expectPost(t, g, http.StatusOK, "/orders?copies=2", `{"amount": 3}`)
	expectPost(t, g, http.StatusBadRequest, "/orders", `{"amount": "three"}`)
	expectPost(t, g, http.StatusBadRequest, "/orders", `{"amount"`)
	expectPost(t, g, http.StatusBadRequest, "/orders?copies=two", `{"amount": 3}`)
	expectPost(t, g, http.StatusBadRequest, "/unknown", `{"amount": 3}`)
}

func TestTheRecipeForWebhooksAcceptsOnlySignedBodies(t *testing.T) {
	t.Parallel()
	const secret, event = "a secret of thirty-two bytes....", `{"type": "invoice.paid"}`
	g := serveRecipe(t, "Verify the signature of a webhook", map[string]string{}, "WEBHOOK_SECRET=whsec_"+base64.StdEncoding.EncodeToString([]byte(secret)))
	now := fmt.Sprint(time.Now().Unix())
	mac := hmac.New(sha256.New, []byte(secret))
	fmt.Fprintf(mac, "msg_1.%s.%s", now, event)
	signed := []string{"Webhook-Id: msg_1", "Webhook-Timestamp: " + now, "Webhook-Signature: v1," + base64.StdEncoding.EncodeToString(mac.Sum(nil))}
	expectPost(t, g, http.StatusOK, "/webhooks", event, signed...)
	expectPost(t, g, http.StatusForbidden, "/webhooks", event+" ", signed...)
	expectPost(t, g, http.StatusForbidden, "/webhooks", event, signed[0], signed[1], "Webhook-Signature: none")
	expectPost(t, g, http.StatusForbidden, "/webhooks", event)
}
