package certificates

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"sync"
	"time"

	"github.com/rs/zerolog"
	"golang.org/x/sync/singleflight"
)

const (
	applicationTimeout = 5 * time.Second // for one call of a tls_ask URL
	// maxApplicationBody is how much of a response is read, so that the connection can be reused.
	maxApplicationBody = 4 << 10
	// callsPerSecond limits the calls that handshakes may cause at one node.
	callsPerSecond = 20
	refusalMemory  = time.Minute
	failureMemory  = 5 * time.Second // shorter, because the name may well be allowed
	problemMemory  = 5 * time.Minute // how long the status reports a problem that does not recur
)

// A verdict is the application's answer about a name.
type verdict int

const (
	unanswered verdict = iota // the call has failed, or its status is none of the following
	allowed                   // 2xx
	refused                   // 403 or 404
	rejected                  // another status with which applications turn a name down; it stops no renewal
)

// asker calls the tls_ask URLs. It is safe for concurrent use.
type asker struct {
	client *http.Client
	now    func() time.Time
	log    zerolog.Logger
	calls  singleflight.Group

	mu sync.Mutex // guards the fields below
	// declined has the time until which each URL is not called again. callsPerSecond and refusalMemory bound its
	// size.
	declined  map[string]time.Time
	second    time.Time // the start of the second that started counts
	started   int
	problem   string // why the last call has failed; empty after an answer
	problemAt time.Time
}

func newAsker(now func() time.Time, log zerolog.Logger) *asker {
	noRedirect := func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse } // a login page would allow every name
	return &asker{
		client:   &http.Client{CheckRedirect: noRedirect, Timeout: applicationTimeout},
		now:      now,
		log:      log,
		declined: map[string]time.Time{},
	}
}

// allowsNew reports whether the application allows a name that a handshake asks for. Concurrent handshakes share one
// call. It returns false without a call if the name was declined recently, or if there are too many calls. accept is
// called once for an allowed name, and its result is returned.
func (k *asker) allowsNew(ctx context.Context, address, name string, accept func() bool) bool {
	key := name + " " + address
	result, _, _ := k.calls.Do(key, func() (any, error) {
		if !k.mayCall(key) {
			return false, nil
		}
		answer := k.ask(context.WithoutCancel(ctx), address, name)
		switch {
		case answer == unanswered:
			k.decline(key, failureMemory)
		case answer == allowed && accept():
			return true, nil
		default:
			k.decline(key, refusalMemory)
		}
		return false, nil
	})
	return result.(bool)
}

func (k *asker) mayCall(key string) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	now := k.now()
	if now.Sub(k.second).Abs() >= time.Second {
		k.second = now
		k.started = 0
		maps.DeleteFunc(k.declined, func(_ string, until time.Time) bool {
			return !now.Before(until) || until.Sub(now) > refusalMemory
		})
	}
	if now.Before(k.declined[key]) || k.started >= callsPerSecond {
		return false
	}
	k.started++
	return true
}

func (k *asker) decline(key string, memory time.Duration) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.declined[key] = k.now().Add(memory)
}

// ask calls the application, and remembers a failure for the status.
func (k *asker) ask(ctx context.Context, address, name string) verdict {
	status, err := k.get(ctx, address, name)
	k.log.Debug().Str("name", name).Int("status", status).Err(err).Msg("asked the application whether it allows a name")
	switch {
	case err != nil:
		k.setProblem(fmt.Sprintf("the tls_ask URL did not answer for %s: %v", name, err))
	case status/100 == 2:
		k.setProblem("")
		return allowed
	case status == http.StatusForbidden || status == http.StatusNotFound:
		k.setProblem("")
		return refused
	case status == http.StatusBadRequest || status == http.StatusGone || status == http.StatusUnprocessableEntity:
		k.setProblem("")
		return rejected
	default:
		const format = "the tls_ask URL answered with status %d for %s; expected 2xx, 403 or 404"
		k.setProblem(fmt.Sprintf(format, status, name))
	}
	return unanswered
}

// get sends GET address?domain=name. Its errors do not quote the URL, which may have a secret.
func (k *asker) get(ctx context.Context, address, name string) (status int, err error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, address, http.NoBody)
	if err != nil {
		return 0, errors.New("the URL is malformed")
	}
	query := request.URL.Query()
	query.Set("domain", name)
	request.URL.RawQuery = query.Encode()
	response, err := k.client.Do(request)
	if err != nil {
		return 0, withoutURL(err)
	}
	defer func() { _ = response.Body.Close() }()
	_, _ = io.Copy(io.Discard, io.LimitReader(response.Body, maxApplicationBody))
	return response.StatusCode, nil
}

// withoutURL returns the cause of a failed HTTP request.
func withoutURL(err error) error {
	if failed, ok := errors.AsType[*url.Error](err); ok {
		return failed.Err
	}
	return err
}

func (k *asker) setProblem(problem string) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.problem = oneLine(problem)
	k.problemAt = k.now()
}

// recentProblem returns why the last name could not be asked about or accepted, or the empty string.
func (k *asker) recentProblem() string {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.now().Sub(k.problemAt) > problemMemory {
		return ""
	}
	return k.problem
}
