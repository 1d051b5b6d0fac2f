package certificates

import (
	"bytes"
	"encoding/json"
	"io"
	"mime"
	"net/http"
	"sync"
	"time"

	"github.com/mholt/acmez/v3/acme"
)

// How long the error of a challenge is ignored after the request for its validation.
const (
	staleErrorWait = 5 * time.Second // the error may be left over from an earlier order
	caRetryWait    = time.Minute     // the challenge is "processing", so the CA is still trying
)

// validations ends the wait for a challenge that has failed. Some CAs keep the authorization pending after a failure
// (RFC 8555, section 8.2), and acmez would poll it until the order times out. If the authorization is reported as invalid
// instead, acmez tries the next challenge, and returns the CA's reason.
type validations struct {
	http.RoundTripper

	mu        sync.Mutex           // guards requested
	requested map[string]time.Time // when each URL was last requested
}

// RoundTrip implements http.RoundTripper.
func (v *validations) RoundTrip(request *http.Request) (*http.Response, error) {
	v.mu.Lock()
	v.requested[request.URL.String()] = time.Now()
	v.mu.Unlock()
	response, err := v.RoundTripper.RoundTrip(request)
	if err != nil || response.StatusCode != http.StatusOK || !hasMediaType(response, "application/json") {
		return response, err
	}
	original := response.Body
	body, err := io.ReadAll(original)
	if err == nil {
		body = v.invalidateFailed(body)
	}
	response.Body = struct {
		io.Reader
		io.Closer
	}{io.MultiReader(bytes.NewReader(body), original), original} // the original repeats its error
	return response, nil
}

// invalidateFailed returns body unchanged, unless it is a pending authorization whose requested challenge has failed.
func (v *validations) invalidateFailed(body []byte) []byte {
	var authorization acme.Authorization
	if json.Unmarshal(body, &authorization) != nil || authorization.Status != acme.StatusPending {
		return body
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	for _, c := range authorization.Challenges {
		wait := staleErrorWait
		if c.Status == acme.StatusProcessing {
			wait = caRetryWait
		}
		at, isRequested := v.requested[c.URL]
		if !isRequested || c.Error == nil || time.Since(at) < wait {
			continue
		}
		delete(v.requested, c.URL) // the next order may get the same authorization
		authorization.Status = acme.StatusInvalid
		authorization.Challenges = []acme.Challenge{c}
		if invalid, err := json.Marshal(authorization); err == nil {
			return invalid
		}
	}
	return body
}

func hasMediaType(response *http.Response, want string) bool {
	media, _, _ := mime.ParseMediaType(response.Header.Get("Content-Type"))
	return media == want
}
