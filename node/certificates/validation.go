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

	"github.com/meshgw/meshgw/node/certificates/issuance"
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

	mu        sync.Mutex           // guards the fields below
	requested map[string]time.Time // when each URL was last requested
	failure   error                // why the most recent validation has failed; nil if it has not
}

func newValidations(transport http.RoundTripper) *validations {
	return &validations{RoundTripper: &boundedAnswers{RoundTripper: transport}, requested: map[string]time.Time{}}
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
		v.noteResult(body)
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

// noteResult remembers the result of the validation if body is an authorization that has one.
func (v *validations) noteResult(body []byte) {
	var authorization acme.Authorization
	if json.Unmarshal(body, &authorization) != nil {
		return
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	for _, c := range authorization.Challenges {
		switch {
		case authorization.Status == acme.StatusValid:
			v.failure = nil
		case authorization.Status == acme.StatusInvalid && c.Error != nil:
			problem := *c.Error
			problem.Resource = authorization
			v.failure = problem
		}
	}
}

// cause returns the failed validation in place of err if the CA's limit for name has kept acmez from trying the next
// challenge. Otherwise the name would not count as failed, and would use up that limit each time it refills.
func (v *validations) cause(err error, name string) error {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.failure != nil && describe(err, name, time.Time{}).Limit == issuance.NameLimit {
		return v.failure
	}
	return err
}

func hasMediaType(response *http.Response, want string) bool {
	media, _, _ := mime.ParseMediaType(response.Header.Get("Content-Type"))
	return media == want
}
