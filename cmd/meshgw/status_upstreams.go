package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/meshgw/meshgw/api"
)

// showUpstream prints a single upstream. As text, it adds the traffic of the endpoints.
func showUpstream(ctx context.Context, w io.Writer, client *api.Client, name, format string) error {
	all, err := client.Upstreams(ctx)
	if err != nil {
		return err
	}
	i := slices.IndexFunc(all, func(u api.Upstream) bool { return u.Name == name })
	switch {
	case i < 0:
		return fmt.Errorf("there is no upstream %q", name)
	case format == "json":
		return printJSON(w, all[i])
	}
	traffic, trafficErr := client.EndpointTraffic(ctx, true, name)
	addTrafficTrouble(all, traffic)
	t := newTable(w)
	printUpstreams(t, all[i:i+1], time.Now())
	if err := t.Flush(); err != nil {
		return err
	}
	if trafficErr != nil {
		return trafficErr
	}
	printf(w, "\n")
	return printEndpointTraffic(w, traffic)
}

// printUpstreams prints the regions that serve each upstream, and the state of each
// endpoint: as this node sees it, and as each node reports it.
func printUpstreams(w io.Writer, all []api.Upstream, now time.Time) {
	if len(all) == 0 {
		return
	}
	printf(w, "\nUPSTREAM\tREQUESTS GO TO\tREFUSED\tPENDING\tFAILOVER\n")
	for _, u := range all {
		printf(w, "%s\t%s\t%.0f %%\t%d\t%s\n", u.Name, shares(u.Regions), 100*u.Refused, u.Pending, failover(u))
	}
	printf(w, "\nENDPOINT\tUPSTREAM\tREGION\tWEIGHT\tSTATE\tBREAKER\tIN FLIGHT\tREPORTS BY NODE\n")
	for _, u := range all {
		for _, e := range worstFirst(u.Endpoints, endpointTrouble) {
			printf(w, "%s\t%s\t%s\t%s\t%s\t%s\t%d\t%s\n", e.URL, u.Name, orDash(e.Region),
				endpointWeight(e), state(e, now), orDash(e.Breaker), e.Inflight, verdicts(e, now))
		}
	}
}

func endpointWeight(e api.Endpoint) string {
	if e.Backup > 0 {
		return fmt.Sprintf("%d (backup)", e.Weight)
	}
	return fmt.Sprint(e.Weight)
}

// shares lists the regions that get requests, with their share.
func shares(regions []api.RegionShare) string {
	var parts []string
	for _, r := range regions {
		if r.Share > 0 {
			parts = append(parts, fmt.Sprintf("%s %.0f %%", r.Region, 100*r.Share))
		}
	}
	return orDash(strings.Join(parts, ", "))
}

// failover says why the upstream cannot fail over, and why regions have lost their requests.
func failover(u api.Upstream) string {
	var notes []string
	if u.Alone != "" {
		notes = append(notes, "not possible: "+u.Alone)
	}
	for _, r := range u.Regions {
		switch {
		case r.Failing:
			notes = append(notes, r.Region+" is failing: "+r.Reason)
		case r.Reason != "":
			notes = append(notes, r.Region+": "+r.Reason)
		}
	}
	return orDash(strings.Join(notes, "; "))
}

// state returns the state of e in the words of the status page and the doctor, with its age and reason. A healthy
// endpoint has a reason, too, if its last connection failed or one of its addresses is out of use.
func state(e api.Endpoint, now time.Time) string {
	switch {
	case e.Weight == 0 && e.KeepsSessions:
		return "sessions only"
	case e.Weight == 0:
		return "drained"
	case endpointTrouble(e) == failingRequests:
		return withAge(e.Trouble, e.Since, e.Reason, now)
	case e.Healthy:
		return withAge("healthy", e.Since, e.Reason, now)
	case e.State == "asleep", e.State == "starting", e.State == "standby":
		return withAge(e.State, e.Since, e.Reason, now)
	}
	return withAge("unhealthy", e.Since, cmp.Or(e.Reason, strings.TrimPrefix(e.State, "unhealthy")), now)
}

// verdicts returns the reports of all nodes about e.
func verdicts(e api.Endpoint, now time.Time) string {
	var all []string
	for _, v := range e.Verdicts {
		var says []string
		if v.Check != "unknown" {
			says = append(says, v.Check)
		}
		if v.Breaker != "closed" {
			says = append(says, "breaker "+v.Breaker)
		}
		all = append(all, v.Node+" "+withAge(strings.Join(says, ", "), v.Since, v.Reason, now))
	}
	return orDash(strings.Join(all, "; "))
}

// withAge adds the age and the reason to a state, such as "down 12s (status 500)".
func withAge(word string, since time.Time, reason string, now time.Time) string {
	if !since.IsZero() {
		word += " " + max(0, now.Sub(since)).Round(time.Second).String()
	}
	if reason != "" {
		word += " (" + reason + ")"
	}
	return word
}
