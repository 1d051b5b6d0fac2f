package admin

import (
	"encoding/base64"
	"net/http"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/admincalls"
	"github.com/meshgw/meshgw/internal/state/datastate"
)

// Secrets is implemented by a Node that keeps secrets of the mesh. It must be safe for concurrent use.
// source names the calling program, if it may only write its own secrets. Errors are *api.Problem.
type Secrets interface {
	Secrets() []api.Secret
	PutSecret(r api.SecretRequest, source string) (api.Secret, error)
	RemoveSecret(name, source string) (api.Secret, error)
}

// SecretRemover is implemented by Secrets that can remove a secret which the route table uses.
type SecretRemover interface {
	ForceRemoveSecret(name, source string) (api.Secret, error)
}

func (s *Server) secretCalls() []admincalls.Call {
	return admincalls.Group("Endpoint sets and secrets", []admincalls.Call{
		{
			Pattern: "GET /v1/secrets", ID: "listSecrets", Roles: admincalls.Readers,
			Needs:  datastate.Incomplete,
			About:  "List the secrets. No call returns the content of a secret.",
			Result: []api.Secret{},
			Handle: show(s.node, Secrets.Secrets),
		},
		{
			Pattern: "POST /v1/secrets", ID: "putSecret", Roles: admincalls.Write | admincalls.Source,
			Needs:  datastate.Empty,
			About:  "Create or replace a secret.",
			Params: admincalls.WaitParams(),
			Body:   api.SecretRequest{}, Result: api.Secret{},
			Statuses: admincalls.Statuses{
				409: "Gossip is not encrypted, or an object that uses the secret could not use the new content.",
				422: "The name or the size is invalid.",
				507: admincalls.DiskFull,
			},
			Handle: s.thenWait(onBody(s.node, putSecret)),
		},
		{
			Pattern: "POST /v1/secrets/remove", ID: "removeSecret",
			Roles:  admincalls.Write | admincalls.Source,
			Needs:  datastate.Incomplete,
			About:  "Remove a secret from all nodes.",
			Params: admincalls.WaitParams(),
			Body:   api.SecretRequest{}, Result: api.Secret{},
			Statuses: admincalls.Statuses{
				404: "There is no such secret.",
				409: "The route table uses the secret, and `force` is not set.",
				507: admincalls.DiskFull,
			},
			Handle: s.thenWait(onBody(s.node, removeSecret)),
		},
	})
}

func putSecret(secrets Secrets, r *request, ask api.SecretRequest) (any, error) {
	if ask.Force {
		return nil, api.NewProblem(
			http.StatusUnprocessableEntity,
			"force: only the removal of a secret can be forced",
		)
	}
	ask, err := withDecodedContent(ask)
	if err != nil {
		return nil, err
	}
	return secrets.PutSecret(ask, r.Source())
}

func removeSecret(secrets Secrets, r *request, ask api.SecretRequest) (any, error) {
	if ask.Content != "" || ask.ContentBase64 != "" {
		return nil, api.NewProblem(
			http.StatusUnprocessableEntity,
			"content: to remove a secret, send its name only",
		)
	}
	if remover, ok := secrets.(SecretRemover); ok && ask.Force {
		return remover.ForceRemoveSecret(ask.Name, r.Source())
	}
	return secrets.RemoveSecret(ask.Name, r.Source())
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
