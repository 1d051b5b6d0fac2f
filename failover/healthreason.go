package failover

import (
	"slices"
	"strconv"
	"strings"
)

// This file writes and parses the reasons why an endpoint is out of service. Gossip carries the failure of a health
// check only as text, and nodes of every release parse these texts. They are therefore a wire format, and must not be
// reworded.

// UnexpectedAnswer is the failure of a health check whose response lacks the expected text.
const UnexpectedAnswer = "the answer lacks the expected text"

const statusPrefix = "status "

// StatusReason returns the failure of a health check whose response has the wrong status.
func StatusReason(status int) string { return statusPrefix + strconv.Itoa(status) }

const checkedAtPrefix = " (checked at "

// CheckedAt adds to a failure the URL of a health check that does not connect as requests do.
func CheckedAt(failure, url string) string { return failure + checkedAtPrefix + url + ")" }

// CheckedURL returns the URL that CheckedAt has added to a text, or an empty string.
func CheckedURL(text string) string {
	_, rest, _ := strings.Cut(text, checkedAtPrefix)
	if url, _, isComplete := strings.Cut(rest, ")"); isComplete {
		return url
	}
	return ""
}

// ReasonSource is the mechanism by which the nodes of a region have taken an endpoint out of service.
type ReasonSource string

// The sources.
const (
	ByCheck   ReasonSource = "health check fails at "
	ByBreaker ReasonSource = "breaker open at "
)

// Reason is a failure that a node has reported for an endpoint.
type Reason struct {
	Source  ReasonSource // empty if the reason is not the verdict of a region
	Node    string
	Failure string
}

// String returns the text that ParseReason reads.
func (r Reason) String() string { return string(r.Source) + r.Node + ": " + r.Failure }

// ParseReason reads the text of a Reason. Any other text becomes the Failure of a Reason without a Source.
func ParseReason(text string) Reason {
	for _, source := range []ReasonSource{ByCheck, ByBreaker} {
		if rest, ok := strings.CutPrefix(text, string(source)); ok {
			node, failure, _ := strings.Cut(rest, ": ")
			return Reason{Source: source, Node: node, Failure: failure}
		}
	}
	return Reason{Failure: text}
}

// IsWrongAnswer reports whether the endpoint responds to its health check, but with the wrong status or text.
func (r Reason) IsWrongAnswer() bool {
	hasAnswered := strings.HasPrefix(r.Failure, statusPrefix) || strings.Contains(r.Failure, UnexpectedAnswer)
	return r.Source == ByCheck && hasAnswered
}

// MayBeWrongHost reports whether a health check has got a status with which frameworks reject an unknown Host header.
// Django sends 400, and Rails sends 403.
func (r Reason) MayBeWrongHost() bool {
	hasStatus := func(status int) bool { return strings.HasPrefix(r.Failure, StatusReason(status)) }
	return slices.ContainsFunc([]int{400, 403, 421}, hasStatus)
}
