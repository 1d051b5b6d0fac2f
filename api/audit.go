package api

import (
	"context"
	"net/url"
	"strconv"
	"time"
)

// Bounds of the audit log.
const (
	MaxAuditObjects = 100  // the objects that one record names
	MaxAuditPage    = 1000 // the records on one page
)

// AuditRecord describes one request for a change, a backup, an export or hidden values.
type AuditRecord struct {
	ID      string    `json:"id"`                 // Identifies the record in the whole mesh.
	Time    time.Time `json:"time"`               // When the response began, by the node's clock.
	Node    string    `json:"node"`               // The node that received the request.
	Caller  string    `json:"caller"`             // The name of the token, or the name of the rule, a colon and `sub`.
	TokenID string    `json:"token_id,omitempty"` // The ID of the stored token or the rule.
	Role    string    `json:"role"`               // The caller's role.
	Address string    `json:"address"`            // The IP address from which the request came.

	// The method and the path as this description has them, such as `POST /v1/tenants/{name}`. It is `unknown` if the
	// node has no such call.
	Call   string `json:"call"`
	Status int    `json:"status"` // The status of the response.

	Objects     []string `json:"objects"`                // Up to 100 objects that existed or were created, as `KIND/NAME`.
	MoreObjects int      `json:"more_objects,omitempty"` // The number of further objects.
	MoreKinds   []string `json:"more_kinds,omitempty"`   // The kinds of the further objects.
}

// AuditPage is one page of the audit log.
type AuditPage struct {
	Records []AuditRecord `json:"records"`        // The records, newest first.
	Next    string        `json:"next,omitempty"` // The value of `after` for the next page. The last page has none.

	// The time of the oldest record that the mesh keeps, or the current time if it has none.
	Begins time.Time `json:"begins"`
	// The time of the oldest record of each role that has the maximum number of records. Earlier records of these
	// roles have been dropped.
	BeginsByRole map[string]time.Time `json:"begins_by_role,omitempty"`

	Incomplete bool         `json:"incomplete"` // Records may be missing, because of the nodes in `unanswered`.
	Unanswered []Unanswered `json:"unanswered"` // The nodes that are unreachable, keep no audit log, or lack data.
}

// AuditQuery selects records of the audit log. The zero value selects the newest 100 records.
type AuditQuery struct {
	Since  time.Duration // Selects the records within this duration.
	By     string        // Selects a caller, or all callers of a rule.
	Object string        // Selects an object, as KIND/NAME, or all objects of a KIND.
	After  string        // The value of AuditPage.Next in the previous page.
	Limit  int           // The most records on the page, up to MaxAuditPage.
}

// Audit returns one page of the audit log of the whole mesh.
func (c *Client) Audit(ctx context.Context, q AuditQuery) (AuditPage, error) {
	query := url.Values{}
	for name, value := range map[string]string{"by": q.By, "object": q.Object, "after": q.After} {
		if value != "" {
			query.Set(name, value)
		}
	}
	if q.Since != 0 {
		query.Set("since", q.Since.String())
	}
	if q.Limit != 0 {
		query.Set("limit", strconv.Itoa(q.Limit))
	}
	return get[AuditPage](ctx, c, "/v1/audit", query)
}
