package api

import (
	"context"
	"encoding/base64"
	"unicode/utf8"
)

// Secret describes a secret of the mesh. The content cannot be read back.
type Secret struct {
	Name   string `json:"name"`             // The name. A route file refers to the secret as `secret:NAME`.
	SHA256 string `json:"sha256"`           // The SHA-256 hash of the content, in hexadecimal.
	Source string `json:"source,omitempty"` // The name of the controller that owns the secret.

	// Warning lists the problems with the new content, one on each line. It appears only in the response to a write.
	Warning string `json:"warning,omitempty"`

	Wait *Confirmations `json:"wait,omitempty"` // The result of `wait`. It appears only in the response to a change.
}

// SecretRequest is the body of POST /v1/secrets and POST /v1/secrets/remove. A removal has no content.
type SecretRequest struct {
	Name    string `json:"name"`              // The name of the secret.
	Content string `json:"content,omitempty"` // The certificates, keys or passwords, as they would be in a file.
	Force   bool   `json:"force,omitempty"`   // Removes the secret even if the route table uses it.

	// The content in base64, in place of `content`. Use it for files that are not UTF-8 text, such as DER files.
	ContentBase64 string `json:"content_base64,omitempty"`
}

// Secrets returns the secrets of the mesh, ordered by name.
func (c *Client) Secrets(ctx context.Context) ([]Secret, error) {
	return get[[]Secret](ctx, c, "/v1/secrets", nil)
}

// PutSecret writes a secret, or replaces it. The content may be any bytes.
func (c *Client) PutSecret(ctx context.Context, r SecretRequest) (Secret, error) {
	if !utf8.ValidString(r.Content) { // a JSON string cannot carry it
		r.ContentBase64 = base64.StdEncoding.EncodeToString([]byte(r.Content))
		r.Content = ""
	}
	return postWithQuery[Secret](ctx, c, "/v1/secrets", c.wait.query(), r)
}

// RemoveSecret removes a secret. It fails if the route table uses the secret.
func (c *Client) RemoveSecret(ctx context.Context, name string) (Secret, error) {
	return postWithQuery[Secret](ctx, c, "/v1/secrets/remove", c.wait.query(), SecretRequest{Name: name})
}

// ForceRemoveSecret removes a secret even if the route table uses it.
func (c *Client) ForceRemoveSecret(ctx context.Context, name string) (Secret, error) {
	return postWithQuery[Secret](ctx, c, "/v1/secrets/remove", c.wait.query(), SecretRequest{Name: name, Force: true})
}
