package api

import (
	"context"
	"fmt"
	"time"
)

// OnDemandCertificates summarizes the names that get certificates on demand, through the `tls_ask` URL of a route. Each
// name is counted once.
type OnDemandCertificates struct {
	Valid     int           `json:"valid"`               // The number of names that have a certificate and no problem.
	Waiting   int           `json:"waiting"`             // The number of allowed names that wait for a certificate.
	Failed    int           `json:"failed"`              // The number of names for which the last request to the CA has failed. An older certificate may still be valid.
	Refused   int           `json:"refused"`             // The number of names that the application no longer allows. Their certificates are served until they expire.
	Throttled bool          `json:"throttled,omitempty"` // True if new names have to wait because the mesh has reached `--acme-new-names`.
	Problem   string        `json:"problem,omitempty"`   // Why this node could not ask the application or accept a name, if that happened in the last five minutes.
	Examples  []Certificate `json:"examples,omitempty"`  // A few of the failed names.

	Stalled        int       `json:"stalled,omitempty"`         // The number of renewals in a row that were refused or have failed. It is absent unless there are too many for single customers to be the cause.
	StalledUntil   time.Time `json:"stalled_until,omitzero"`    // When the first of the stalled certificates expires.
	AccountProblem string    `json:"account_problem,omitempty"` // Why the CA refuses the mesh's account, if it did so in the most recent request.
}

// Text describes the numbers in a phrase.
func (c OnDemandCertificates) Text() string {
	text := fmt.Sprintf("%d valid, %d waiting, %d failed, %d refused", c.Valid, c.Waiting, c.Failed, c.Refused)
	if c.Throttled {
		text += "; new names wait, because --acme-new-names is reached"
	}
	return text
}

// Faults describes in sentences what keeps the certificates of all customers from being renewed.
func (c OnDemandCertificates) Faults() (faults []string) {
	if c.AccountProblem != "" {
		const refusal = "the CA refuses the ACME account, so no certificate on demand can be issued or renewed: "
		faults = append(faults, refusal+c.AccountProblem)
	}
	if c.Stalled > 0 {
		const format = "the last %d renewals of certificates on demand were refused or have failed, " +
			"and the first of them is valid until %s UTC: " +
			"check that tls_ask allows your customers' names, and that the CA can reach the nodes"
		faults = append(faults, fmt.Sprintf(format, c.Stalled, c.StalledUntil.UTC().Format(time.DateTime)))
	}
	return faults
}

// ForgetCertificateRequest names the certificate to delete.
type ForgetCertificateRequest struct {
	Name string `json:"name"` // The host name.
}

// ForgottenCertificate is a name that was deleted.
type ForgottenCertificate struct {
	Name  string    `json:"name"`           // The host name.
	Until time.Time `json:"until,omitzero"` // When the deleted certificate expires. It is absent if the name had no certificate yet.
}

// ForgetCertificate deletes the ACME certificate of a name on all nodes. It does not revoke the certificate.
func (c *Client) ForgetCertificate(ctx context.Context, name string) (ForgottenCertificate, error) {
	return post[ForgottenCertificate](ctx, c, "/v1/certificates/forget", ForgetCertificateRequest{Name: name})
}
