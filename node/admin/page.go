package admin

import (
	"embed"
	"io/fs"
	"net/http"
	"strings"

	"github.com/meshgw/meshgw/api"
)

// ui has the files of the status page, which starts in ui/page.js. They load nothing from
// other servers.
//
//go:embed ui
var ui embed.FS

// page serves the files of the status page. They contain no data, so they need no token.
func (s *Server) page(w http.ResponseWriter, r *http.Request) {
	if isPage(r) {
		http.ServeFileFS(w, r, ui, uiFile(r.URL.Path))
		return
	}
	writeError(w, api.NewProblem(http.StatusNotFound, "no such resource: %s", r.URL.Path))
}

// uiFile returns the file for a URL path.
func uiFile(path string) string {
	if path == "/" {
		return "ui/index.html"
	}
	return strings.TrimPrefix(path, "/")
}

// isPage reports whether r requests a file of the status page.
func isPage(r *http.Request) bool {
	if !isRead(r) || (r.URL.Path != "/" && !strings.HasPrefix(r.URL.Path, "/ui/")) {
		return false
	}
	info, err := fs.Stat(ui, uiFile(r.URL.Path))
	return err == nil && !info.IsDir()
}
