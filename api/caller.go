package api

import "context"

// Values of Caller.Role.
const (
	RoleRead  = "read"
	RoleWrite = "write" // includes reading

	RoleSource = "source" // for programs: includes reading, and writing what is their own
	RolePurge  = "purge"  // may purge caches, and nothing else

	RoleTenants = "tenants" // may manage the stored tenants, and nothing else

	// RoleTeamPrefix, followed by a team's name, is the role that reads and changes only that team's objects.
	RoleTeamPrefix = "team:"
	// RoleTeamReadPrefix, followed by a team's name, is the role that only reads that team's objects.
	RoleTeamReadPrefix = "team-read:"
)

// TokenFileHeader names a file in responses with status 401 to programs on the node's own machine. It has
// the address of the admin API and a token for it, with a space between them.
const TokenFileHeader = "X-Meshgw-Token-File"

// SecretsHeader is a request header with any value. With it, an account on the node's machine that would get
// placeholders for secret values gets the status 401 instead. It has no effect on a caller with a token.
const SecretsHeader = "Meshgw-Needs-Secrets"

// Caller is the sender of a request to the admin API.
type Caller struct {
	// The token's name and the caller's address, as NAME@ADDRESS. For a token of an identity provider, NAME is the name
	// of the rule, a colon and the claim `sub`.
	Name string `json:"name"`
	Role string `json:"role"` // One of `read`, `write`, `source`, `purge`, `tenants`, `team:NAME` and `team-read:NAME`.

	// The ID of the stored token or the rule that admitted the caller. Other callers have no ID.
	TokenID string `json:"token_id,omitempty"`

	// The team for which the caller acts, because of its role or the parameter `team`.
	Team string `json:"team,omitempty"`
}

// Caller returns who this client is for the node, and whether it may make changes.
func (c *Client) Caller(ctx context.Context) (Caller, error) {
	return get[Caller](ctx, c, "/v1/caller", nil)
}
