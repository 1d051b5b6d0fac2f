package enroll

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/meshgw/meshgw/api"
)

// Bounds of the invitations of one node.
const (
	maxInvitations = 1000
	maxUses        = 1000
	maxTTL         = 365 * 24 * time.Hour

	// keepExpired is how long a node can tell an expired token from an unknown token.
	keepExpired = 24 * time.Hour
)

// invitations are the tokens that a node has issued, by Token.ID. The methods return changed copies.
type invitations map[string]invitation

type invitation struct {
	Expires time.Time         `json:"expires"`
	Count   int               `json:"count"`
	Region  string            `json:"region,omitempty"`
	Uses    map[string]string `json:"uses,omitempty"` // node names by the fingerprints of their keys
}

func (all invitations) add(id string, added invitation, now time.Time) (invitations, error) {
	next := invitations{id: added}
	for id, known := range all {
		if now.Before(known.Expires) || (now.Sub(known.Expires) < keepExpired && len(all) < maxInvitations) {
			next[id] = known
		}
	}
	if len(next) > maxInvitations {
		return nil, fmt.Errorf(
			"this node has %d tokens that have not expired: use --count for many machines, or run 'meshgw invite --cancel'",
			maxInvitations,
		)
	}
	return next, nil
}

// redeem records that the node with this key and name uses a token. The same node may use the token again.
func (all invitations) redeem(id, key, name string, now time.Time) (invitations, error) {
	found, known := all[id]
	usedAs, repeated := found.Uses[key]
	switch {
	case !known:
		return nil, errors.New("the token is unknown: it was altered or canceled, or it expired long ago")
	case !now.Before(found.Expires):
		return nil, fmt.Errorf("the token expired at %s", found.Expires.UTC().Format(time.RFC3339))
	case repeated && usedAs != name:
		return nil, fmt.Errorf("this machine has already used the token with the node name %s", usedAs)
	case !repeated && len(found.Uses) >= found.Count:
		return nil, errors.New("the token has already been used")
	}
	uses := map[string]string{key: name}
	maps.Copy(uses, found.Uses)
	found.Uses = uses
	next := maps.Clone(all)
	next[id] = found
	return next, nil
}

// open returns the tokens with which another machine could still join, in the order in which they expire.
func (all invitations) open(now time.Time) []api.OpenInvitation {
	list := []api.OpenInvitation{}
	for id, i := range all {
		if now.Before(i.Expires) && len(i.Uses) < i.Count {
			list = append(list, api.OpenInvitation{
				ID:      id[:8],
				Expires: i.Expires,
				Count:   i.Count,
				Used:    len(i.Uses),
				Region:  i.Region,
			})
		}
	}
	slices.SortFunc(list, func(a, b api.OpenInvitation) int {
		return cmp.Or(a.Expires.Compare(b.Expires), cmp.Compare(a.ID, b.ID))
	})
	return list
}
