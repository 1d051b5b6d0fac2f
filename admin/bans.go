package admin

import (
	"net/http"

	"github.com/meshgw/meshgw/api"
)

// Bans manages the bans of the mesh. It must be safe for concurrent use. Errors are
// *api.Problem.
type Bans interface {
	Bans() []api.Ban
	Ban(r api.BanRequest, by string) (api.Ban, error)
	Unban(cidr, by string) (api.Ban, error)
}

func addBans(bans Bans, get, post func(path string, h handler)) {
	get("/v1/bans", show(bans.Bans))
	post("/v1/bans", withBody(func(r *http.Request, ask api.BanRequest) (api.Ban, error) {
		return bans.Ban(ask, caller(r))
	}))
	post("/v1/bans/remove", withBody(func(r *http.Request, ask api.UnbanRequest) (api.Ban, error) {
		return bans.Unban(ask.CIDR, caller(r))
	}))
}
