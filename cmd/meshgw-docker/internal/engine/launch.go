package engine

import (
	"context"
	"errors"
	"fmt"
	"net/url"
)

// Launch says how a container's program is started.
type Launch struct {
	Name   string
	Args   []string
	Env    []string // NAME=VALUE; the values may be secret
	Mounts []string // the paths inside the container
}

// Launches inspects the containers, running or not, that wanted accepts by their image and their command line.
func (c *Client) Launches(ctx context.Context, wanted func(image, command string) bool) ([]Launch, error) {
	var summaries []struct {
		summary
		Image, Command string
	}
	if err := c.get(ctx, "/containers/json?all=1", &summaries); err != nil {
		return nil, err
	}
	var all []Launch
	for _, s := range summaries {
		if !wanted(s.Image, s.Command) {
			continue
		}
		var details struct {
			Args   []string
			Config struct{ Env []string }
			Mounts []struct{ Destination string }
		}
		err := c.get(ctx, "/containers/"+url.PathEscape(s.ID)+"/json", &details)
		if errors.Is(err, errNotFound) {
			continue // the container was removed after the listing
		}
		if err != nil {
			return nil, fmt.Errorf("inspect the container %.12s: %w", s.ID, err)
		}
		l := Launch{Name: combine(&s.summary, new(inspection)).Name, Args: details.Args, Env: details.Config.Env}
		for _, m := range details.Mounts {
			l.Mounts = append(l.Mounts, m.Destination)
		}
		all = append(all, l)
	}
	return all, nil
}
