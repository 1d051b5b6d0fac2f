package maintenance

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/dataplane/feature"
	"github.com/meshgw/meshgw/internal/state/owned"
	"github.com/meshgw/meshgw/internal/state/saved"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/canonical"
	"github.com/meshgw/meshgw/routetable/check"
)

// Bounds of a request.
const (
	maxAllow      = 256 // networks, which each request to the host is compared with
	maxReason     = 256 // bytes
	maxRetryAfter = 30 * 24 * time.Hour
)

// adminAPI has the feature's handlers in the admin API.
type adminAPI struct {
	node  *feature.Host
	store *store
	table atomic.Pointer[routetable.Table] // nil until the node serves a table
}

func (a *adminAPI) list(*http.Request, string, func(any) error) (any, error) {
	in := a.store.index.Load()
	all := []api.Maintenance{}
	for _, host := range in.hosts {
		all = append(all, in.entries[keyOf(host)].shown)
	}
	return all, nil
}

func (a *adminAPI) on(r *http.Request, caller string, decode func(any) error) (any, error) {
	var ask api.MaintenanceRequest
	if err := decode(&ask); err != nil {
		return nil, err
	}
	host, err := parseHost(ask.Host)
	if err != nil {
		return nil, err
	}
	rec, err := recordOf(ask)
	if err != nil {
		return nil, err
	}
	rec.By = caller
	rec.Since = a.node.Now().UTC()
	if earlier := a.store.index.Load().entries[keyOf(host)]; earlier != nil {
		rec.Since = earlier.shown.Since
	}
	content, err := json.Marshal(rec)
	if err != nil {
		return nil, fmt.Errorf("encode maintenance: %w", err)
	}
	if err := a.store.saved.Put(host, owned.Value{Content: content}); err != nil {
		return nil, saved.Problem("maintenance of "+host, err)
	}
	a.node.Log.Info().Str("host", host).Str("by", caller).Str("reason", rec.Reason).Msg("maintenance mode turned on")
	result := a.confirmAll(r.Context(), change{host, a.store.values.Version(host)})
	result.Maintenance = newEntry(host, content, 0).shown
	if t := a.table.Load(); t != nil {
		result.Warnings = warningsFor(host, t.CompiledRoutes())
	}
	return result, nil
}

// warningsFor says why the maintenance of a host may not have the effect that the operator expects.
func warningsFor(host string, rules []*routetable.CompiledRoute) []string {
	var hasHTTP bool
	var tcp []string
	for _, r := range rules {
		switch {
		case !affects(host, r.Spec):
		case !r.TCP:
			hasHTTP = true
		case r.Passthrough || len(r.Spec.Hosts) > 0: // other TCP routes belong to a port, not to a host
			tcp = append(tcp, r.Name)
		}
	}
	if len(tcp) > 0 {
		const warning = "maintenance mode applies only to HTTP requests, so these routes keep forwarding connections: "
		return []string{warning + strings.Join(tcp, ", ")}
	}
	if !hasHTTP {
		return []string{fmt.Sprintf("no route serves %s: check the spelling", host)}
	}
	return nil
}

func (a *adminAPI) off(r *http.Request, caller string, decode func(any) error) (any, error) {
	var ask api.EndMaintenanceRequest
	if err := decode(&ask); err != nil {
		return nil, err
	}
	host, err := parseHost(ask.Host)
	if err != nil {
		return nil, err
	}
	ended := a.store.index.Load().entries[keyOf(host)]
	err = a.store.saved.Remove(host, "")
	wider := a.store.index.Load().find([]byte(host))
	switch {
	case errors.Is(err, owned.ErrUnknown) && wider != nil:
		return nil, api.NewProblem(
			http.StatusNotFound,
			"%s has no maintenance of its own, but is covered by that of %s: turn that off instead",
			host,
			wider.shown.Host,
		)
	case errors.Is(err, owned.ErrUnknown):
		return nil, api.NewProblem(
			http.StatusNotFound,
			"%s is not in maintenance mode: `meshgw maintenance list` shows the hosts that are",
			host,
		)
	case err != nil:
		return nil, saved.Problem("maintenance of "+host, err)
	}
	a.node.Log.Info().Str("host", host).Str("by", caller).Msg("maintenance mode turned off")
	result := a.confirmAll(r.Context(), change{Host: host})
	result.Host = host
	if ended != nil {
		result.Maintenance = ended.shown
	}
	if wider != nil {
		result.Warnings = []string{
			fmt.Sprintf("requests for %s still get 503, because %s is in maintenance mode", host, wider.shown.Host),
		}
	}
	return result, nil
}

// confirmAll waits until all nodes apply a change, and lists the nodes and Envoys that are late.
func (a *adminAPI) confirmAll(ctx context.Context, c change) (result api.MaintenanceChange) {
	request, _ := json.Marshal(c) // a string and a number always encode
	result.Confirmed, result.Unconfirmed = a.node.Confirm(ctx, api.WaitOptions{}, confirmService, request)
	result.Unconfirmed = append(result.Unconfirmed, a.node.Envoys.AwaitBriefly(ctx)...)
	return result
}

// parseHost returns the canonical form of a host or a wildcard.
func parseHost(text string) (string, error) {
	if text == allHosts {
		return text, nil
	}
	name, isWildcard := strings.CutPrefix(text, "*.")
	parsed, port, err := canonical.ParseHost(nil, []byte(name))
	host := string(parsed)
	if isWildcard {
		host = "*." + host
	}
	if err != nil || port != 0 || !routetable.IsHostPattern(host) {
		return "", invalid(
			`host: expected a name such as shop.example.com, "*.example.com" or "*", in ASCII and without scheme, port or path, got %.300q`,
			text,
		)
	}
	return host, nil
}

// recordOf validates the settings of a request.
func recordOf(ask api.MaintenanceRequest) (record, error) {
	r := record{Page: ask.Page, Reason: ask.Reason}
	switch {
	case len(ask.Page) > maxPage:
		return r, invalid("page: expected at most %d KiB, got %d bytes", maxPage>>10, len(ask.Page))
	case len(ask.Reason) > maxReason:
		return r, invalid("reason: expected at most %d bytes, got %d", maxReason, len(ask.Reason))
	case len(ask.Allow) > maxAllow:
		return r, invalid("allow: expected at most %d networks, got %d", maxAllow, len(ask.Allow))
	}
	for _, text := range ask.Allow {
		network, err := check.Network(text)
		if err != nil {
			return r, invalid("allow: expected an address or a network such as 192.0.2.0/24, got %.100q", text)
		}
		r.Allow = append(r.Allow, network.String())
	}
	if ask.RetryAfter != "" {
		after, err := time.ParseDuration(ask.RetryAfter)
		if err != nil || after < time.Second || after > maxRetryAfter {
			return r, invalid("retry_after: expected a duration from 1s to 720h, got %.100q", ask.RetryAfter)
		}
		r.RetrySeconds = int64(after / time.Second)
	}
	return r, nil
}

func invalid(format string, args ...any) error {
	return api.NewProblem(http.StatusUnprocessableEntity, format, args...)
}
