package plan

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/meshgw/meshgw/cmd/meshgw-docker/internal/engine"
)

// The labels that Compose gives to containers.
const (
	ComposeProject = "com.docker.compose.project"
	ComposeService = "com.docker.compose.service"
	composeOneOff  = "com.docker.compose.oneoff"
	composeNumber  = "com.docker.compose.container-number"
)

// Service is a Compose service, or a container that was started without Compose.
type Service struct {
	Containers []*engine.Container
	Newest     *engine.Container // the container whose labels apply

	project, name string
}

func (s *Service) id() string { return s.project + "." + s.name }

func (s *Service) isReady() bool { return s.Newest.IsReady }

// rankBase is the time from which a container's Unix creation time is subtracted. The route table prefers the route with
// the earliest `created`, so the newest container's route wins. The result lies in the 22nd century.
const rankBase = 7_258_118_400 // 2200-01-01

func (s *Service) created() string {
	return time.Unix(rankBase-s.Newest.Created.Unix(), 0).UTC().Format(time.RFC3339)
}

func group(containers []engine.Container, wanted func(labels map[string]string) bool) []*Service {
	byID := map[string]*Service{}
	for i := range containers {
		c := &containers[i]
		if !wanted(c.Labels) || strings.EqualFold(c.Labels[composeOneOff], "true") { // `compose run` copies all labels
			continue
		}
		s := serviceOf(c)
		if known := byID[s.id()]; known != nil {
			s = known
		}
		byID[s.id()] = s
		s.Containers = append(s.Containers, c)
		if CompareAge(c, s.Newest) > 0 {
			s.Newest = c
		}
	}
	return slices.SortedFunc(maps.Values(byID), func(a, b *Service) int {
		return strings.Compare(a.id(), b.id())
	})
}

func serviceOf(c *engine.Container) *Service {
	const noProject = "default"
	project := noProject
	name := c.Name
	// An image that Compose has built passes its project and service on to every container, but not a number.
	if c.Labels[composeNumber] != "" {
		project = cmp.Or(c.Labels[ComposeProject], project)
		name = cmp.Or(c.Labels[ComposeService], name)
	}
	if override := c.Labels[labelService]; override != "" {
		var hasProject bool
		if project, name, hasProject = strings.Cut(override, "."); !hasProject {
			project = noProject
			name = override
		}
	}
	return &Service{Newest: c, project: component(project), name: component(name)}
}

// CompareAge is positive if the labels of a win over those of b. Ready and running containers come first, because a
// replacement is created before the old container stops, and the replacement may never become ready.
func CompareAge(a, b *engine.Container) int {
	rank := func(c *engine.Container) int {
		switch {
		case c.IsReady:
			return 3
		case c.IsRunning:
			return 2
		case c.IsRemoved:
			return 0
		}
		return 1
	}
	return cmp.Or(
		cmp.Compare(rank(a), rank(b)),
		a.Created.Compare(b.Created),
		strings.Compare(a.ID, b.ID),
	)
}

// component returns text as a part of a name that is valid for objects, sets and secrets. Different texts get different
// results, because a text that has to be changed gets a hash.
func component(text string) string {
	const maxLength = 31 // four components and their dots fit in a name
	const hashLength = 9 // includes the dash
	clean := strings.Trim(strings.Map(func(r rune) rune {
		if ('a' <= r && r <= 'z') || ('0' <= r && r <= '9') || r == '_' {
			return r
		}
		return '-'
	}, strings.ToLower(text)), "-_")
	if clean == text && clean != "" && len(clean) <= maxLength {
		return clean
	}
	hash := sha256.Sum256([]byte(text))
	return strings.TrimPrefix(fmt.Sprintf("%s-%x", clean[:min(len(clean), maxLength-hashLength)], hash[:4]), "-")
}
