package api

import (
	"context"
	"time"
)

// Values of Check.Name, in the order of a Diagnosis.
const (
	CheckRoutes       = "routes"
	CheckUpstreams    = "upstreams"
	CheckMembers      = "members"
	CheckLoad         = "load"
	CheckErrors       = "errors"
	CheckCertificates = "certificates"
	CheckTraffic      = "traffic"
)

// Values of Finding.Code that need special treatment. The manual lists all values.
const (
	FindingHarmfulChange   = "harmful_change"   // Requests fail, are rejected or are slow since a change.
	FindingRequestsFailing = "requests_failing" // A high share of the requests fails.
	FindingFewErrors       = "few_errors"       // Only a few requests fail.
	FindingTrialErrors     = "trial_errors"     // Requests fail with the route table that is on trial.
)

// Values of Incident.State, the worst first.
const (
	IncidentHarming   = "harming"   // Clients are affected now.
	IncidentContained = "contained" // The cause remains, but no harm to clients is visible.
	IncidentOver      = "over"      // The requests succeed again.
)

// Diagnosis is the result of checking the whole mesh.
type Diagnosis struct {
	Node       string       `json:"node"`       // The node that collected the reports.
	Time       time.Time    `json:"time"`       // When the reports were collected.
	OK         bool         `json:"ok"`         // True if no check has findings.
	Nodes      []string     `json:"nodes"`      // The nodes that responded, ordered by name.
	Checks     []Check      `json:"checks"`     // The result of each check.
	Unanswered []Unanswered `json:"unanswered"` // The nodes that did not respond.

	// The problems of all checks, grouped by their cause and ranked by harm.
	Incidents []Incident `json:"incidents,omitzero"`
}

// Incident is one cause of problems, with the findings that it explains.
type Incident struct {
	Finding

	State           string    `json:"state"`                       // One of `harming`, `contained` and `over`.
	Regions         []string  `json:"regions,omitempty"`           // The regions in which the incident occurs, if they are known.
	Status          string    `json:"status,omitempty"`            // The commonest status or error code of the failed requests.
	FailedPerSecond float64   `json:"failed_per_second,omitempty"` // The requests per second that currently fail because of the incident.
	Parts           []Finding `json:"parts"`                       // The further findings that have this cause.

	Upstreams []string `json:"upstreams,omitempty"` // All upstreams that the incident concerns, ordered by name.
}

// Check is the result of one check.
type Check struct {
	Name     string    `json:"name"`     // One of `routes`, `upstreams`, `members`, `load`, `errors`, `certificates` and `traffic`.
	OK       bool      `json:"ok"`       // True if the check has no findings.
	Summary  string    `json:"summary"`  // The result in one sentence.
	Findings []Finding `json:"findings"` // The problems that the check found.
	Notes    []Finding `json:"notes"`    // Facts that are worth knowing, but are not problems.
}

// Finding is a problem or a note.
type Finding struct {
	What      string    `json:"what"`                 // The description of the problem or note.
	Nodes     []string  `json:"nodes"`                // The nodes that are affected, or that report the finding.
	Since     time.Time `json:"since,omitzero"`       // When the problem began.
	Last      time.Time `json:"last,omitzero"`        // When the problem last occurred. It is absent while the problem continues.
	RequestID string    `json:"request_id,omitempty"` // The ID of an affected request.
	Next      string    `json:"next"`                 // the command to run next

	Requests string `json:"requests,omitempty"` // The query with which `GET /v1/requests` lists the affected requests.

	Code     string `json:"code,omitempty"`     // The kind of finding, such as `node_failed`. Unlike `what`, it is the same in every release.
	Upstream string `json:"upstream,omitempty"` // The upstream that the finding is about.
	Region   string `json:"region,omitempty"`   // The region that the finding is about.
	Change   string `json:"change,omitempty"`   // The change that is blamed, such as `12@eu-1`, for the code `harmful_change`.

	// A node uses the following fields to remember its own findings, and does not send them.

	Summary string  `json:"-"` // What without the latest example. If empty, What has no example.
	Subject string  `json:"-"` // What without the details that vary while the problem lasts. If empty, only numbers vary.
	Amount  float64 `json:"-"` // How bad the problem is, compared with earlier findings of the same problem.

	// A node uses the following fields to group findings into incidents, and does not send them.

	Routes []string `json:"-"` // The routes whose requests the finding counts.
	Harms  bool     `json:"-"` // The finding means harm to clients, even if no route counts failed requests.
}

// Doctor diagnoses the whole mesh.
func (c *Client) Doctor(ctx context.Context) (Diagnosis, error) {
	return get[Diagnosis](ctx, c, "/v1/doctor", nil)
}
