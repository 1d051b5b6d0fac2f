package cache

import (
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/dataplane/feature/cache/httpcache"
	"github.com/meshgw/meshgw/internal/state/saved"
	"github.com/meshgw/meshgw/routetable/canonical"
)

// Bounds of a request.
const (
	maxPerRequest   = 100      // URLs, prefixes and tags
	maxRequestBytes = 32 << 10 // the size of all URLs, prefixes and tags together
	maxTimeout      = 5 * time.Minute
)

// purge handles POST /v1/features/cache/purge.
func (c *cache) purge(r *http.Request, caller string, decode func(any) error) (any, error) {
	var ask api.PurgeRequest
	if err := decode(&ask); err != nil {
		return nil, err
	}
	p, err := purgeOf(&ask)
	if err != nil {
		return nil, err
	}
	timeout, err := timeoutOf(&ask)
	if err != nil {
		return nil, err
	}
	rules := c.routes.Load().rules[ask.Route]
	if len(rules) == 0 {
		return nil, api.NewProblem(
			http.StatusNotFound,
			"no route named %.200q has a cache: `meshgw routes list` shows the routes",
			ask.Route,
		)
	}
	id, err := c.purges.add(p)
	if err != nil {
		return nil, saved.Problem("purge of "+ask.Route, err)
	}
	// The URLs are not logged, because they may have secrets in their queries.
	c.host.Log.Info().Str("route", ask.Route).Str("by", caller).Msg("cache purged")
	result := api.Purge{Route: ask.Route, Confirmed: 1, Warnings: warningsOf(p, rules)}
	if ask.Wait != "" {
		o := api.WaitOptions{Wait: ask.Wait, Timeout: timeout}
		result.Confirmed, result.Unconfirmed = c.host.Confirm(r.Context(), o, confirmService, []byte(id))
	}
	return result, nil
}

func timeoutOf(ask *api.PurgeRequest) (time.Duration, error) {
	switch {
	case ask.Wait != "" && ask.Wait != "all":
		return 0, invalid("wait: expected all, got %.100q", ask.Wait)
	case ask.Timeout == "":
		return 0, nil
	case ask.Wait == "":
		return 0, invalid("timeout: needs wait")
	}
	timeout, err := time.ParseDuration(ask.Timeout)
	if err != nil || timeout <= 0 || timeout > maxTimeout {
		return 0, invalid("timeout: expected a duration of up to 5m, got %.100q", ask.Timeout)
	}
	return timeout, nil
}

// purgeOf validates a request, and converts its URLs to the form of a purge.
func purgeOf(ask *api.PurgeRequest) (p *purge, err error) {
	all := slices.Concat(ask.URLs, ask.Prefixes, ask.Tags)
	switch size := len(strings.Join(all, "")); {
	case ask.Route == "":
		return nil, invalid("route: expected the name of a route")
	case len(all) > maxPerRequest:
		return nil, invalid("expected at most %d URLs, prefixes and tags, got %d", maxPerRequest, len(all))
	case size > maxRequestBytes:
		return nil, invalid("expected at most %d KiB of URLs, prefixes and tags, got %d bytes",
			maxRequestBytes>>10, size)
	}
	for _, tag := range ask.Tags {
		if tag == "" || strings.ContainsFunc(tag, httpcache.IsTagSeparator) {
			return nil, invalid("tag: expected one tag, without spaces or commas, got %.200q", tag)
		}
	}
	p = &purge{Routes: []string{ask.Route}, Tags: ask.Tags}
	if p.URLs, err = parseURLs("url", ask.URLs); err != nil {
		return nil, err
	}
	p.Prefixes, err = parseURLs("prefix", ask.Prefixes)
	return p, err
}

func parseURLs(field string, texts []string) (all []string, err error) {
	for _, text := range texts {
		target, err := canonical.ParseTarget(nil, []byte(text))
		var host []byte
		if err == nil && target.Scheme != "" {
			host, _, err = canonical.ParseHost(nil, target.Authority)
		}
		if err != nil || string(target.Path) == "*" {
			return nil, invalid(
				"%s: expected a path such as /products or a URL such as https://shop.example.com/products, got %.200q",
				field,
				text,
			)
		}
		if field == "prefix" && strings.HasSuffix(text, "*") {
			return nil, invalid(
				"prefix: expected no wildcard, because a prefix matches whatever follows it, got %.200q",
				text,
			)
		}
		selector := string(host) + string(selectorPath(target.Sent))
		if len(target.Query) > 0 || (field == "prefix" && strings.HasSuffix(text, "?")) {
			selector += "?" + string(target.Query)
		}
		all = append(all, selector)
	}
	return all, nil
}

func invalid(format string, args ...any) error {
	return api.NewProblem(http.StatusUnprocessableEntity, format, args...)
}
