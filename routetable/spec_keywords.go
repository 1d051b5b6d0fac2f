package routetable

import (
	"slices"
	"strings"
	"time"

	"github.com/meshgw/meshgw/routetable/canonical"
	"github.com/meshgw/meshgw/routetable/check"
)

// The keywords of a route file. Each function returns the meaning of a keyword and whether
// it is known. An empty keyword means the default.

const (
	balanceKeywords  = "least_request, round_robin, random, consistent_hash or ewma"
	retryKeywords    = "connect_failure, reset, stalled, 429, 500, 502, 503 or 504"
	priorityKeywords = "critical, high, normal or low"
	limitKeyKeywords = "tenant, client_ip, header:NAME, claim:NAME, route or none"
	claimKey         = "claim:"
	maxLimitWait     = 500 * time.Millisecond
	maxQueueWait     = time.Minute // for limits of concurrency alone
)

func upstreamProtocol(keyword string) (Protocol, bool) {
	return constantOf(keyword, HTTP1, "http1", "h2c", "h2", protocolTCP)
}

func balancePolicy(keyword string) (BalancePolicy, bool) {
	return constantOf(keyword, LeastRequest, "least_request", "round_robin", "random", "consistent_hash", "ewma")
}

func priority(keyword string) (Priority, bool) {
	return constantOf(keyword, Normal, "critical", "high", "normal", "low")
}

// constantOf returns the constant of a keyword. keywords are in the order of the constants.
func constantOf[T ~uint8](keyword string, byDefault T, keywords ...string) (T, bool) {
	i := slices.Index(keywords, keyword)
	if i < 0 {
		return byDefault, keyword == ""
	}
	return T(i), true
}

func retryOn(keyword string) (RetryOn, bool) {
	i := slices.Index([]string{"connect_failure", "reset", "stalled", "500", "502", "503", "504", "429"}, keyword)
	if i < 0 {
		return 0, false
	}
	return 1 << i, true
}

// keyPart parses one element of a limit's key, except none.
func keyPart(keyword string) (KeyPart, bool) {
	if name, ok := strings.CutPrefix(keyword, "header:"); ok {
		return KeyPart{Kind: KeyHeader, Header: strings.ToLower(name)}, check.IsToken(name)
	}
	if name, ok := strings.CutPrefix(keyword, claimKey); ok {
		return KeyPart{Kind: KeyClaim, Claim: name}, isClaimName(name)
	}
	switch keyword {
	case "tenant":
		return KeyPart{Kind: KeyTenant}, true
	case "client_ip":
		return KeyPart{Kind: KeyClientIP}, true
	case "route":
		return KeyPart{Kind: KeyRoute}, true
	}
	return KeyPart{}, false
}

// limitWait parses the time for which a request may wait for a limit.
func limitWait(keyword string) (wait time.Duration, auto, ok bool) {
	if keyword == "" || keyword == "auto" {
		return 0, true, true
	}
	d, err := time.ParseDuration(keyword)
	return d, false, err == nil && d >= 0 && d <= maxQueueWait
}

// IsName reports whether s is valid as the name of an object. Names need no escaping in
// URLs, metric labels and logs.
func IsName(s string) bool {
	for i := range len(s) {
		if c := s[i]; !canonical.IsLetterOrDigit(c) && (i == 0 || strings.IndexByte("._-", c) < 0) {
			return false
		}
	}
	return s != "" && len(s) <= MaxName
}
