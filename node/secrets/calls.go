package secrets

import (
	"encoding/base64"
	"net/http"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/admincalls"
	"github.com/meshgw/meshgw/internal/state/confirm"
	"github.com/meshgw/meshgw/internal/state/datastate"
	"github.com/meshgw/meshgw/internal/state/saved"
	"github.com/meshgw/meshgw/node/routes"
)

// Admin serves the admin calls for secrets.
type Admin struct {
	Secrets *Secrets
	Routes  *routes.Routes
	Mesh    confirm.Mesh
}

// Calls returns the rows of this part in the table of admin calls.
func (a Admin) Calls() []admincalls.Call {
	return admincalls.Group("Endpoint sets and secrets", []admincalls.Call{
		{
			Pattern: "GET /v1/secrets", ID: "listSecrets", Roles: admincalls.Readers | admincalls.Teams,
			Needs:  datastate.Incomplete,
			About:  "List the secrets. No call returns the content of a secret.",
			Result: []api.Secret{},
			Handle: a.list,
		},
		{
			Pattern: "POST /v1/secrets", ID: "putSecret",
			Roles:  admincalls.Write | admincalls.Source | admincalls.Team,
			Needs:  datastate.Empty,
			About:  "Create or replace a secret.",
			Params: admincalls.WaitParams(),
			Body:   api.SecretRequest{}, Result: api.Secret{},
			Statuses: admincalls.Statuses{
				409: "The node has no keyring, or an object that uses the secret could not use the new content.",
				422: "The name or the size is invalid.",
				507: admincalls.DiskFull,
			},
			Audit:  admincalls.Names("secret", func(result api.Secret) string { return result.Name }),
			Handle: a.thenWait(a.put),
		},
		{
			Pattern: "POST /v1/secrets/remove", ID: "removeSecret",
			Roles:  admincalls.Write | admincalls.Source | admincalls.Team,
			Needs:  datastate.Incomplete,
			About:  "Remove a secret from all nodes.",
			Params: admincalls.WaitParams(),
			Body:   api.SecretRequest{}, Result: api.Secret{},
			Statuses: admincalls.Statuses{
				404: "There is no such secret.",
				409: "The route table uses the secret, and `force` is not set.",
				507: admincalls.DiskFull,
			},
			Audit:  admincalls.Names("secret", func(result api.Secret) string { return result.Name }),
			Handle: a.thenWait(a.remove),
		},
	})
}

func (a Admin) put(r *admincalls.Request, ask api.SecretRequest) (api.Secret, error) {
	if ask.Force {
		return api.Secret{}, api.NewProblem(
			http.StatusUnprocessableEntity,
			"force: only the removal of a secret can be forced",
		)
	}
	ask, err := withDecodedContent(ask)
	if err != nil {
		return api.Secret{}, err
	}
	team, err := a.teamOf(r, ask.Name)
	if err != nil {
		return api.Secret{}, err
	}
	if team != "" {
		return a.storeForTeam(ask, team)
	}
	return a.store(ask, r.Source())
}

func (a Admin) remove(r *admincalls.Request, ask api.SecretRequest) (api.Secret, error) {
	if ask.Content != "" || ask.ContentBase64 != "" {
		return api.Secret{}, api.NewProblem(
			http.StatusUnprocessableEntity,
			"content: to remove a secret, send its name only",
		)
	}
	if err := checkPrefix(r, ask.Name); err != nil {
		return api.Secret{}, err
	}
	if ask.Force {
		return a.Secrets.ForceRemoveSecret(ask.Name, r.Source())
	}
	return a.Secrets.RemoveSecret(ask.Name, r.Source())
}

// withDecodedContent returns the request with its content in the field Content.
func withDecodedContent(ask api.SecretRequest) (api.SecretRequest, error) {
	if ask.ContentBase64 == "" {
		return ask, nil
	}
	if ask.Content != "" {
		return ask, api.NewProblem(http.StatusUnprocessableEntity, "expected only one of content and content_base64")
	}
	content, err := base64.StdEncoding.DecodeString(ask.ContentBase64)
	if err != nil {
		return ask, api.NewProblem(http.StatusUnprocessableEntity, "content_base64: %v", err)
	}
	ask.Content = string(content)
	ask.ContentBase64 = ""
	return ask, nil
}

// store creates or replaces a secret. A program cannot create a secret that others already rely on to
// authenticate clients, because it would then decide who can use their routes.
func (a Admin) store(ask api.SecretRequest, source string) (api.Secret, error) {
	await := a.Secrets.File.AwaitStart
	if source == "" { // a person may store the secrets of a new mesh before its first routes
		await = a.Secrets.File.AwaitFirstFetch
	}
	if err := await(); err != nil {
		return api.Secret{}, saved.Problem("secret "+ask.Name, err)
	}
	if _, _, exists := a.Secrets.Find(ask.Name); source != "" && !exists {
		if id, found := a.Routes.GuardedBy("secret:"+ask.Name, source); found {
			return api.Secret{}, api.NewProblem(
				http.StatusForbidden,
				"secret %s: %s %s belongs to someone else and would authenticate clients by this secret. Creating it needs a token with the role write",
				ask.Name,
				id.Kind,
				id.Name,
			)
		}
	}
	return a.Secrets.PutSecret(ask, source)
}

// thenWait returns the handler of a change, which also waits for other nodes if the query asks for that.
func (a Admin) thenWait(change func(*admincalls.Request, api.SecretRequest) (api.Secret, error)) admincalls.Handler {
	return admincalls.WithBody(func(r *admincalls.Request, ask api.SecretRequest) (api.Secret, error) {
		changed, err := change(r, ask)
		if o := admincalls.WaitOptions(r.Query); err == nil && o.Wait != "" {
			changed.Wait = new(a.Mesh.Await(r.Context(), o, a.Secrets.ConfirmRequest(changed.Name)))
		}
		return changed, err
	})
}
