package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"sync"
	"time"

	"github.com/meshgw/meshgw/internal/text/textfile"
)

// tokenCommandVariable names the variable with a shell command that prints a bearer token.
const tokenCommandVariable = "MESHGW_TOKEN_COMMAND"

// commandAuth authenticates with the token that a shell command prints. The tokens of identity providers last only
// minutes, so after a 401 it runs the command again and repeats the call once.
type commandAuth struct {
	next    http.RoundTripper
	command string

	mu    sync.Mutex // guards token, and is held while the command runs
	token string
}

// newCommandAuth runs the command for the first time.
func newCommandAuth(next http.RoundTripper, command string) (*commandAuth, error) {
	a := &commandAuth{next: next, command: command}
	_, err := a.tokenOtherThan(context.Background(), "")
	return a, err
}

// RoundTrip implements http.RoundTripper.
func (a *commandAuth) RoundTrip(r *http.Request) (*http.Response, error) {
	if isRedirectedAway(r) {
		return a.next.RoundTrip(r)
	}
	token, err := a.tokenOtherThan(r.Context(), "")
	if err != nil {
		return nil, err
	}
	first := withBearer(r, token)
	if r.ContentLength > 0 { // a large file would meet a connection that the node closes
		first.Header.Set("Expect", "100-continue")
	}
	resp, err := a.next.RoundTrip(first)
	if err != nil || resp.StatusCode != http.StatusUnauthorized || r.GetBody == nil {
		return resp, err
	}
	_ = resp.Body.Close()
	if token, err = a.tokenOtherThan(r.Context(), token); err != nil {
		return nil, err
	}
	again := withBearer(r, token)
	if again.Body, err = r.GetBody(); err != nil {
		return nil, err
	}
	return a.next.RoundTrip(again)
}

// tokenOtherThan runs the command, unless another call has already replaced the refused token.
func (a *commandAuth) tokenOtherThan(ctx context.Context, refused string) (string, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.token == refused {
		token, err := runTokenCommand(ctx, a.command)
		if err != nil {
			return "", fmt.Errorf("%s: %w", tokenCommandVariable, err)
		}
		a.token = token
	}
	return a.token, nil
}

// runTokenCommand gives the command no input, because a route file may be waiting there. Its errors never quote the
// output.
func runTokenCommand(ctx context.Context, command string) (string, error) {
	const maxOutput = 64 << 10 // the bound of the admin port for all headers
	cmd := exec.CommandContext(ctx, "/bin/sh", "-c", command)
	cmd.Stderr = os.Stderr
	cmd.WaitDelay = time.Second
	pipe, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		return "", err
	}
	stop := context.AfterFunc(ctx, func() { _ = pipe.Close() }) // the shell's children may keep the pipe open
	defer stop()
	output, readErr := io.ReadAll(io.LimitReader(pipe, maxOutput+1))
	_ = pipe.Close()
	err = errors.Join(readErr, cmd.Wait())
	token := textfile.Trim(string(output))
	switch {
	case len(output) > maxOutput:
		return "", fmt.Errorf("the command printed more than %d KiB, and not only a token", maxOutput>>10)
	case err != nil:
		return "", fmt.Errorf("the command failed: %w", err)
	case token == "":
		return "", errors.New("the command printed no token")
	case strings.ContainsFunc(token, func(c rune) bool { return c <= ' ' || c > '~' || c == '"' }):
		return "", errors.New("the command must print only the token, without quotes, JSON or further lines")
	}
	return token, nil
}

func withBearer(r *http.Request, token string) *http.Request {
	r = r.Clone(r.Context())
	r.Header.Set("Authorization", "Bearer "+token)
	return r
}

// isRedirectedAway reports whether redirects have led r to another server than the one that the user named.
func isRedirectedAway(r *http.Request) bool {
	first := r
	for first.Response != nil {
		first = first.Response.Request
	}
	return first.URL.Host != r.URL.Host || first.URL.Scheme != r.URL.Scheme
}
