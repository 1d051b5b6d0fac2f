package controller

import (
	"context"
	"crypto/sha256"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/meshgw/meshgw/cmd/meshgw-kubernetes/internal/derive"
	"github.com/meshgw/meshgw/cmd/meshgw-kubernetes/internal/ingress"
	"github.com/meshgw/meshgw/cmd/meshgw-kubernetes/internal/monitor"
)

// Ingresses says which Ingresses are served, if any.
type Ingresses struct {
	Groups        []IngressGroup
	PublishStatus bool // write the load balancer's address into the status of each Ingress
}

// IngressGroup is the Ingress classes that share a load balancer.
type IngressGroup struct {
	ingress.Options
	Balancer ingress.Balancer
}

// ingresses is the writer's state for Ingresses.
type ingresses struct {
	Ingresses
	translators []*ingress.Translator // one for each group
	told        map[string]time.Time  // when each event was written, by its name
	hasClasses  bool                  // the controller may list IngressClasses
	logged      []ingress.Note        // the notes about the ConfigMap and the options that were logged
	unshared    []ingress.Unshared    // the reports without an Ingress that were logged
}

// newIngresses prepares to serve Ingresses. The role of an older installation may not allow reading IngressClasses,
// which are needed only to find the default class.
func newIngresses(
	ctx context.Context,
	cluster client.Reader,
	options Ingresses,
	settings derive.Settings,
) (*ingresses, error) {
	i := &ingresses{Ingresses: options, told: map[string]time.Time{}}
	for _, g := range options.Groups {
		i.translators = append(i.translators, &ingress.Translator{
			Settings: ingress.Settings{Settings: settings, Options: g.Options, Balancer: g.Balancer},
		})
	}
	switch err := cluster.List(ctx, new(networkingv1.IngressClassList), client.Limit(1)); {
	case apierrors.IsForbidden(err), meta.IsNoMatchError(err):
		slog.Warn("cannot list IngressClasses, so the default class is not known", "error", err.Error())
	case err != nil:
		return nil, fmt.Errorf("list IngressClasses: %w", err)
	default:
		i.hasClasses = true
	}
	return i, nil
}

// The reasons of the events that report differences from ingress-nginx.
const (
	reasonDifferent = "Different"
	reasonClosed    = "Closed"
)

// eventsLast is how long the API server retains events.
const eventsLast = time.Hour

// add translates the Ingresses, and adds the result to a plan.
func (i *ingresses) add(
	ctx context.Context,
	objects client.Reader,
	to *derive.Plan,
	c *derive.Cluster,
) ([]*ingress.Result, error) {
	var all networkingv1.IngressList
	if err := objects.List(ctx, &all, client.UnsafeDisableDeepCopy); err != nil {
		return nil, fmt.Errorf("list Ingresses: %w", err)
	}
	var classes networkingv1.IngressClassList
	if i.hasClasses {
		if err := objects.List(ctx, &classes, client.UnsafeDisableDeepCopy); err != nil {
			return nil, fmt.Errorf("list IngressClasses: %w", err)
		}
	}
	var results []*ingress.Result
	var notes []ingress.Note
	for _, t := range i.translators {
		result := t.Add(to, &ingress.Cluster{
			Ingresses:      all.Items,
			IngressClasses: classes.Items,
			ConfigMaps:     c.ConfigMaps,
			Secrets:        c.Secrets,
			Services:       c.Services,
			Slices:         c.Slices,
			RemoteSets:     c.RemoteSets,
		})
		for _, n := range result.ConfigNotes() {
			if n.Impact > ingress.NoEffect && !slices.Contains(i.logged, n) {
				slog.Warn("a setting for all Ingresses is not applied", "classes", t.Classes, "reason", n.String())
			}
		}
		for _, n := range result.TCPNotes {
			if !slices.Contains(i.logged, n) {
				slog.Warn(
					"a TCP service is served differently than by ingress-nginx",
					"classes", t.Classes,
					"reason", n.String(),
				)
			}
		}
		results = append(results, result)
		notes = slices.Concat(notes, result.ConfigNotes(), result.TCPNotes)
	}
	i.logged = notes
	i.logUnshared(results)
	return results, nil
}

const unsharedMessage = "the annotation that shares a Service has no effect"

// logUnshared logs the new reports about shared Services for which there is no Ingress to get an event.
func (i *ingresses) logUnshared(results []*ingress.Result) {
	var current []ingress.Unshared
	for _, result := range results {
		for _, report := range result.Unshared {
			if report.Ingress != nil {
				continue
			}
			if !slices.Contains(i.unshared, report) {
				slog.Warn(unsharedMessage, "reason", report.Message)
			}
			current = append(current, report)
		}
	}
	i.unshared = current
}

// countIngresses counts the Ingresses by their most serious note.
func countIngresses(v *verdict) (n monitor.IngressCounts) {
	for _, result := range v.ingress {
		for _, of := range result.Notes(v.answer.Refused) {
			switch {
			case len(of.Notes) == 0 || of.Notes[0].Impact < ingress.Different:
				n.Same++
			case of.Notes[0].Impact == ingress.Closed:
				n.Closed++
			default:
				n.Different++
			}
		}
	}
	return n
}

// news returns the objects to write: new events that report differences from ingress-nginx or Services that are not
// shared, and the Ingresses whose address has changed.
func (i *ingresses) news(result *ingress.Result, refused map[string]string, now time.Time) (all []client.Object) {
	// Expired events are forgotten, so that they are written again.
	maps.DeleteFunc(i.told, func(_ string, at time.Time) bool { return now.Sub(at) >= eventsLast })
	addEvent := func(ing *networkingv1.Ingress, reason, text string) {
		if e := newEvent(ing, reason, text, now); i.told[e.Namespace+"/"+e.Name].IsZero() {
			all = append(all, e)
		}
	}
	for _, of := range result.Notes(refused) {
		for _, n := range of.Notes {
			switch {
			case n.Impact == ingress.Closed:
				addEvent(of.Ingress, reasonClosed, n.String())
			case n.Impact > ingress.NoEffect:
				addEvent(of.Ingress, reasonDifferent, n.String())
			}
		}
	}
	for _, report := range result.Unshared {
		if report.Ingress != nil {
			addEvent(report.Ingress, report.Reason, report.Message)
		}
	}
	if i.PublishStatus {
		for _, ing := range result.Statuses() {
			all = append(all, ing)
		}
	}
	return all
}

func (w *writer) writeEvent(ctx context.Context, e *corev1.Event) error {
	of := e.Namespace + "/" + e.InvolvedObject.Name
	err := w.cluster.Create(ctx, e)
	isHarmless := apierrors.IsAlreadyExists(err) ||
		apierrors.IsNotFound(err) ||
		apierrors.HasStatusCause(err, corev1.NamespaceTerminatingCause)
	if err != nil && !isHarmless {
		return fmt.Errorf("write an event of Ingress %s: %w", of, err)
	}
	w.ingresses.told[e.Namespace+"/"+e.Name] = time.Now()
	message := unsharedMessage
	if e.Reason == reasonDifferent || e.Reason == reasonClosed {
		message = "Ingress is served differently than by ingress-nginx"
	}
	slog.Warn(message, "ingress", of, "reason", e.Message)
	return nil
}

// newEvent returns an event whose name is derived from its content, so that the same event is not created twice.
func newEvent(ing *networkingv1.Ingress, reason, text string, now time.Time) *corev1.Event {
	const longest = 1024 // the API server's limit
	text = strings.ToValidUTF8(text[:min(len(text), longest)], "")
	sum := sha256.Sum256([]byte(string(ing.UID) + text))
	return &corev1.Event{
		ObjectMeta: metav1.ObjectMeta{Namespace: ing.Namespace, Name: fmt.Sprintf("%.200s.%.8x", ing.Name, sum[:])},
		InvolvedObject: corev1.ObjectReference{
			APIVersion:      "networking.k8s.io/v1",
			Kind:            "Ingress",
			Namespace:       ing.Namespace,
			Name:            ing.Name,
			UID:             ing.UID,
			ResourceVersion: ing.ResourceVersion,
		},
		Type:           corev1.EventTypeWarning,
		Reason:         reason,
		Message:        text,
		Count:          1,
		Source:         corev1.EventSource{Component: "meshgw-kubernetes"},
		FirstTimestamp: metav1.NewTime(now),
		LastTimestamp:  metav1.NewTime(now),
	}
}
