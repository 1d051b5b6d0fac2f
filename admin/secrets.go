package admin

import (
	"encoding/base64"
	"net/http"

	"github.com/meshgw/meshgw/api"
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

func addSecrets(secrets Secrets, get, post func(path string, h handler)) {
	get("/v1/secrets", show(secrets.Secrets))
	post("/v1/secrets", changeBySource(func(ask api.SecretRequest, source string) (api.Secret, error) {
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
		return secrets.PutSecret(ask, source)
	}))
	post("/v1/secrets/remove", changeBySource(func(ask api.SecretRequest, source string) (api.Secret, error) {
		if ask.Content != "" || ask.ContentBase64 != "" {
			return api.Secret{}, api.NewProblem(
				http.StatusUnprocessableEntity,
				"content: to remove a secret, send its name only",
			)
		}
		if remover, ok := secrets.(SecretRemover); ok && ask.Force {
			return remover.ForceRemoveSecret(ask.Name, source)
		}
		return secrets.RemoveSecret(ask.Name, source)
	}))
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
