package api

import "context"

// Secret is what a node tells of a secret: GET /v1/secrets. Nobody can read the content back.
type Secret struct {
	Name   string `json:"name"`             // a route table names it instead of a file: secret:NAME
	SHA256 string `json:"sha256"`           // of the content, in hex
	Source string `json:"source,omitempty"` // the program that wrote it: the name of its token, if that has the role source

	// Warning is set only in the response to a write. It has one line for each problem with the new content.
	Warning string `json:"warning,omitempty"`
}

// SecretRequest is the body of POST /v1/secrets and of POST /v1/secrets/remove, which needs the name only.
type SecretRequest struct {
	Name    string `json:"name"`
	Content string `json:"content,omitempty"` // certificates, keys or passwords, as in a file
	Force   bool   `json:"force,omitempty"`   // remove the secret even if the route table uses it
}

// Secrets returns the secrets of the mesh, ordered by name.
func (c *Client) Secrets(ctx context.Context) ([]Secret, error) {
	return get[[]Secret](ctx, c, "/v1/secrets", nil)
}

// PutSecret writes a secret, or replaces it.
func (c *Client) PutSecret(ctx context.Context, r SecretRequest) (Secret, error) {
	return post[Secret](ctx, c, "/v1/secrets", r)
}

// RemoveSecret removes a secret. It fails if the route table uses the secret.
func (c *Client) RemoveSecret(ctx context.Context, name string) (Secret, error) {
	return post[Secret](ctx, c, "/v1/secrets/remove", SecretRequest{Name: name})
}

// ForceRemoveSecret removes a secret even if the route table uses it.
func (c *Client) ForceRemoveSecret(ctx context.Context, name string) (Secret, error) {
	return post[Secret](ctx, c, "/v1/secrets/remove", SecretRequest{Name: name, Force: true})
}
