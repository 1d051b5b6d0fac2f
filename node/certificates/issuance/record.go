package issuance

import (
	"encoding/json"
	"time"
)

// Certificate is a certificate with its key. It is replicated as JSON.
type Certificate struct {
	Chain string `json:"chain"` // PEM, the certificate of the name first
	Key   string `json:"key"`   // PEM; secret
	Life
}

// Life is when a certificate is valid, and when it is renewed.
type Life struct {
	From    time.Time `json:"from"`
	Until   time.Time `json:"until"`
	Renew   time.Time `json:"renew"`   // when to order the next one
	Ordered time.Time `json:"ordered"` // Order.Begun of its order

	OnDemand bool `json:"on_demand,omitempty"` // it was ordered for a name on demand
	Refused  bool `json:"refused,omitempty"`   // the application has refused its last renewal

	RefusedSince time.Time `json:"refused_since,omitzero"` // when the application first refused the renewal
	ByPort       bool      `json:"by_port,omitempty"`      // the CA validated the name on port 80 or 443, although DNS-01 is configured
	Imported     bool      `json:"imported,omitempty"`     // another ACME client obtained it
}

// Order is the last order for a name. It is replicated as JSON.
type Order struct {
	// Node is the node that placed the order.
	Node    string    `json:"node"`
	Begun   time.Time `json:"begun"`             // by the clock of Node
	Running bool      `json:"running,omitempty"` // Node has not reported a result
	// Failures counts the orders that the authority has refused since the last success.
	Failures int `json:"failures,omitempty"`
	// Unreached counts the failed attempts to reach the authority since its last answer.
	Unreached int       `json:"unreached,omitempty"`
	Problem   string    `json:"problem,omitempty"` // why it failed, a sentence
	Retry     time.Time `json:"retry,omitzero"`    // no new order before this
	Limit     Limit     `json:"limit,omitempty"`   // the rate limit because of which the authority refused it
	Account   bool      `json:"account,omitempty"` // the authority refused the account, and not the name

	// These fields are set only until the first renewal of a name on demand.
	Requested time.Time `json:"requested,omitzero"` // when the application last allowed the name at a handshake
	Parked    bool      `json:"parked,omitempty"`   // the authority has refused it, and only a new handshake causes another order
}

// Limit says what a rate limit of the authority is for.
type Limit string

// What rate limits are for.
const (
	NoLimit      Limit = ""
	NameLimit    Limit = "name"    // for this name
	DomainLimit  Limit = "domain"  // for names of one domain
	AccountLimit Limit = "account" // for all orders of the mesh
)

// succeeded reports whether the order ended with a certificate.
func (o Order) succeeded() bool { return !o.Begun.IsZero() && !o.Running && o.Problem == "" }

// decode decodes a record. Fields that a newer version has added are ignored here and
// forwarded unchanged.
func decode[T any](value []byte) (T, error) {
	var v T
	err := json.Unmarshal(value, &v)
	return v, err
}

func encode(v any) []byte {
	data, err := json.Marshal(v)
	if err != nil {
		panic(err) // texts and times can always be encoded, but for years that no certificate has
	}
	return data
}
