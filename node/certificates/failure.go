package certificates

import (
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
	"unicode"

	"github.com/mholt/acmez/v3/acme"

	"github.com/meshgw/meshgw/internal/text/printable"
	"github.com/meshgw/meshgw/internal/text/retryafter"
	"github.com/meshgw/meshgw/node/certificates/issuance"
)

// maxProblem is how many bytes of a message all nodes get. Let's Encrypt pauses accounts until somebody
// opens an address that has some 500.
const maxProblem = 1000

// failureOf describes why an order for name has failed. retry is what the authority asked for.
func failureOf(err error, name string, retry time.Time) issuance.Failure {
	f := describe(err, name, retry)
	if _, ok := errors.AsType[unreachedError](err); ok {
		f.Refused = false
	}
	if outage, ok := errors.AsType[providerOutageError](err); ok {
		f.Refused = false
		f.Retry = outage.retry
	}
	f.Account = f.Refused && f.Limit == issuance.NoLimit && concernsAccount(err)
	return f
}

// accountError is an error of the mesh's account, which no other name would escape.
type accountError struct{ error }

func (e accountError) Unwrap() error { return e.error }

// providerOutageError means that the DNS provider is unavailable for now.
type providerOutageError struct {
	error

	retry time.Time // when the provider accepts requests again; zero if it has not said so
}

// isTemporary reports whether err looks like a refusal by the CA, but usually passes within seconds. Let's Encrypt reads
// from replicas, so it can respond with 404 for an object that it has just created. It can also end a validation or an
// order with serverInternal.
func isTemporary(err error) bool {
	if concernsAccount(err) {
		return false
	}
	problem, ok := errors.AsType[acme.Problem](err)
	if ofOrder, isOfOrder := errors.AsType[*acme.Problem](err); isOfOrder && ofOrder != nil {
		problem = *ofOrder
	} else if !ok {
		// acmez has no type for a response that is not a problem document.
		return strings.Contains(err.Error(), "HTTP 404: ")
	}
	_, validated := problem.Resource.(acme.Authorization)
	return problem.Type == acme.ProblemTypeServerInternal || (problem.Status == http.StatusNotFound && !validated)
}

func concernsAccount(err error) bool {
	if _, ok := errors.AsType[accountError](err); ok {
		return true
	}
	problem, _ := errors.AsType[acme.Problem](err)
	switch problem.Type {
	case acme.ProblemTypeUnauthorized,
		acme.ProblemTypeAccountDoesNotExist,
		acme.ProblemTypeExternalAccountRequired,
		acme.ProblemTypeUserActionRequired:
		_, validated := problem.Resource.(acme.Authorization)
		return !validated
	}
	return false
}

// concernsTXT reports whether the failed challenge of a problem is DNS-01.
func concernsTXT(problem acme.Problem) bool {
	authorization, _ := problem.Resource.(acme.Authorization)
	return slices.ContainsFunc(authorization.Challenges, func(c acme.Challenge) bool {
		return c.Error != nil && c.Type == acme.ChallengeTypeDNS01
	})
}

// describe is failureOf for the errors of the CA and of the connection to it.
func describe(err error, name string, retry time.Time) issuance.Failure {
	f := issuance.Failure{Refused: true, Retry: retry}
	problem, ok := errors.AsType[acme.Problem](err)
	if !ok {
		reason := err.Error()
		at, unreachable := errors.AsType[*url.Error](err)
		if unreachable {
			bare, _, _ := strings.Cut(at.URL, "?") // the query may have a key
			reason = strings.ReplaceAll(reason, at.URL, bare)
		}
		// Unless the CA was unreachable or out of service, it may have counted the order.
		f.Refused = !unreachable && !errors.Is(err, errOutage)
		f.Problem = oneLine("the certificate request failed: " + reason)
		return f
	}
	// A server error or a bad nonce is no refusal, because it soon passes.
	f.Refused = problem.Status < http.StatusInternalServerError && problem.Type != acme.ProblemTypeBadNonce
	// Let's Encrypt pauses orders until the operator opens the address in the text.
	paused := strings.Contains(problem.Detail, "temporarily prevented")
	if problem.Type == acme.ProblemTypeRateLimited && !paused {
		f.Limit = limitOf(problem.Detail, name)
	}
	why := "the CA rejected the certificate request"
	switch problem.Type {
	case acme.ProblemTypeRateLimited:
		if paused {
			why = "the CA has paused the account for " + name + " after many failures: open the URL in its message, then run meshgw reload"
			break
		}
		why = "the CA's rate limit is reached"
	case acme.ProblemTypeDNS:
		why = "the CA finds no address for " + name + " in DNS"
	case acme.ProblemTypeConnection, acme.ProblemTypeTLS:
		why = "the CA cannot connect to " + name + ": ports 80 and 443 of this mesh must be reachable from the internet"
	case acme.ProblemTypeUnauthorized, acme.ProblemTypeIncorrectResponse:
		if _, validated := problem.Resource.(acme.Authorization); !validated {
			break // the authority refuses the account
		}
		why = "another server answers for " + name + ": its DNS record must point to this mesh"
	case acme.ProblemTypeCAA:
		why = "a CAA record in DNS forbids this CA to issue for " + name
	case acme.ProblemTypeRejectedIdentifier:
		why = "the CA issues no certificates for " + name
	}
	if concernsTXT(problem) && problem.Type != acme.ProblemTypeCAA && f.Refused {
		why = "the CA does not find the challenge's TXT record at _acme-challenge." + strings.TrimPrefix(name, "*.") +
			": check that the record is made in the public zone, or raise --acme-dns-wait"
	}
	f.Problem = oneLine(why + " (" + problem.Detail + ")")
	return f
}

// limitOf returns what a rate limit is for, by the text of the authority. Limits for a name or its
// domain quote it; Let's Encrypt also has one for "this exact set of identifiers", which is one name here.
func limitOf(detail, name string) issuance.Limit {
	domain := issuance.Domain(name)
	switch {
	case strings.Contains(detail, "exact set"),
		strings.Contains(detail, "failed authorizations"),
		name != domain && mentions(detail, name):
		return issuance.NameLimit
	// Of an IPv6 network, Let's Encrypt quotes only the prefix length.
	case mentions(detail, domain), isAddress(name) && mentions(detail, "/64"):
		return issuance.DomainLimit
	}
	return issuance.AccountLimit
}

// mentions reports whether text has name, and not as a part of another one.
func mentions(text, name string) bool {
	isPart := func(c rune) bool {
		return strings.ContainsRune("-.*@/", c) || unicode.IsLetter(c) || unicode.IsDigit(c)
	}
	for word := range strings.FieldsFuncSeq(text, func(c rune) bool { return !isPart(c) }) {
		if strings.EqualFold(strings.Trim(word, "."), name) {
			return true
		}
	}
	return false
}

// oneLine makes a text of the authority fit to be logged and shown.
func oneLine(text string) string {
	text = printable.Line(text)
	if len(text) > maxProblem {
		text = strings.ToValidUTF8(text[:maxProblem], "") + "..."
	}
	return text
}

const (
	// maxBusy is the longest pause after an outage of the CA or the DNS provider, whatever they ask for.
	maxBusy = time.Hour
	// minPoll and maxPoll bound the pause between two polls of an order. Some CAs ask for up to a day.
	minPoll = time.Second
	maxPoll = 10 * time.Second

	// pollShare makes the pause between two questions this part of the order's age, because many orders may be waiting.
	pollShare = 4
)

// errOutage marks the failures of orders after an answer that says that the authority, or what is in
// front of it, is out of service.
var errOutage = errors.New("the CA is unavailable")

// retryAfter remembers until when the authority has asked a client to wait, which acmez does not
// report, and bounds how long acmez waits between two questions about an order.
type retryAfter struct {
	http.RoundTripper
	// began is when the order began. If it is zero, acmez keeps its own interval.
	began time.Time

	mu     sync.Mutex // guards the fields below
	until  time.Time
	outage bool // by the last answer
}

// RoundTrip implements http.RoundTripper.
func (r *retryAfter) RoundTrip(request *http.Request) (*http.Response, error) {
	response, err := r.RoundTripper.RoundTrip(request)
	if err != nil {
		return response, err
	}
	r.mu.Lock()
	r.outage = response.StatusCode >= http.StatusInternalServerError || isBusy(response)
	r.mu.Unlock()
	pause, ok := pauseOf(response)
	switch {
	case response.StatusCode/100 == 2:
		response.Header.Del("Retry-After") // acmez gives up at one that it can't read
		if slower := time.Since(r.began) / pollShare; !ok && !r.began.IsZero() && slower >= minPoll {
			pause = slower
			ok = true
		}
		if ok {
			pause = min(max(pause, minPoll), maxPoll)
			response.Header.Set("Retry-After", strconv.Itoa(int(pause/time.Second)))
		}
		return response, nil
	case !ok:
		return response, nil
	case response.StatusCode == http.StatusServiceUnavailable, isBusy(response):
		pause = min(pause, maxBusy)
	case response.StatusCode != http.StatusTooManyRequests:
		return response, nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.until = time.Now().Add(pause)
	return response, nil
}

// isBusy reports whether a proxy in front of the CA has throttled the request, as ZeroSSL's does. The CA's own rate
// limits are problem documents (RFC 8555, section 6.6).
func isBusy(response *http.Response) bool {
	isProblem := strings.Contains(strings.ToLower(response.Header.Get("Content-Type")), "application/problem+json")
	return response.StatusCode == http.StatusTooManyRequests && !isProblem
}

// pauseOf reads Retry-After, a number of seconds or a date; ok is false if there is neither.
func pauseOf(response *http.Response) (pause time.Duration, ok bool) {
	return retryafter.Parse(response.Header.Get("Retry-After"), time.Now())
}

func (r *retryAfter) time() time.Time {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.until
}

// explain adds to the error of an order that the authority was out of service.
func (r *retryAfter) explain(err error) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if err != nil && r.outage {
		return fmt.Errorf("%w: %w", errOutage, err)
	}
	return err
}
