package controller

import (
	"context"
	"crypto/sha256"
	"fmt"
	"log/slog"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/meshgw/meshgw/cmd/meshgw-kubernetes/internal/derive"
	"github.com/meshgw/meshgw/cmd/meshgw-kubernetes/internal/ingress"
	"github.com/meshgw/meshgw/cmd/meshgw-kubernetes/internal/parallel"
)

// Ingresses says which Ingresses are served, if any.
type Ingresses struct {
	Classes       []string // of Ingresses; none = none are served
	Config        string   // NAMESPACE/NAME of the ConfigMap of ingress-nginx
	PublishStatus bool     // writes the address of the load balancer into their status
}

// ingresses is what the writer remembers of Ingresses.
type ingresses struct {
	Ingresses
	translator ingress.Translator
	told       map[string]time.Time // events, by their names
}

// eventsLast is how long the API server keeps events.
const eventsLast = time.Hour

// add adds to a plan what Ingresses ask for.
func (i *ingresses) add(ctx context.Context, objects client.Reader, to *derive.Plan, c *derive.Cluster) (*ingress.Result, error) {
	var all networkingv1.IngressList
	if err := objects.List(ctx, &all, client.UnsafeDisableDeepCopy); err != nil {
		return nil, fmt.Errorf("list Ingresses: %w", err)
	}
	return i.translator.Add(to, &ingress.Cluster{Ingresses: all.Items, ConfigMaps: c.ConfigMaps, Secrets: c.Secrets, Services: c.Services, Slices: c.Slices}), nil
}

// tellIngresses writes what is different as events, and the addresses.
func (w *writer) tellIngresses(ctx context.Context, result *ingress.Result, refused map[string]string) error {
	now := time.Now()
	for name, at := range w.ingresses.told {
		if now.Sub(at) >= eventsLast {
			delete(w.ingresses.told, name) // so that it is written again
		}
	}
	var events []*corev1.Event
	for _, of := range result.Notes(refused) {
		for _, n := range of.Notes {
			e := newEvent(of.Ingress, n, now)
			if _, isTold := w.ingresses.told[e.Namespace+"/"+e.Name]; !isTold {
				events = append(events, e)
			}
		}
	}
	err := parallel.Each(events, func(e *corev1.Event) error {
		err := w.cluster.Create(ctx, e)
		if err == nil || apierrors.IsAlreadyExists(err) || apierrors.IsNotFound(err) || apierrors.HasStatusCause(err, corev1.NamespaceTerminatingCause) {
			return nil
		}
		return fmt.Errorf("write an event of Ingress %s/%s: %w", e.Namespace, e.InvolvedObject.Name, err)
	})
	if err != nil {
		return err
	}
	for _, e := range events {
		w.ingresses.told[e.Namespace+"/"+e.Name] = now
		slog.Warn("Ingress is served differently than by ingress-nginx", "ingress", e.Namespace+"/"+e.InvolvedObject.Name, "reason", e.Message)
	}
	if !w.ingresses.PublishStatus {
		return nil
	}
	return parallel.Each(result.Statuses(), func(ing *networkingv1.Ingress) error { return w.writeStatus(ctx, ing) })
}

// newEvent returns an event whose name depends on what it says, so that nothing is told twice.
func newEvent(ing *networkingv1.Ingress, n ingress.Note, now time.Time) *corev1.Event {
	text, reason := n.String(), "Different"
	if n.Closed {
		reason = "Closed"
	}
	const longest = 1024 // by the API server
	text = strings.ToValidUTF8(text[:min(len(text), longest)], "")
	sum := sha256.Sum256([]byte(string(ing.UID) + text))
	return &corev1.Event{
		ObjectMeta:     metav1.ObjectMeta{Namespace: ing.Namespace, Name: fmt.Sprintf("%.200s.%.8x", ing.Name, sum[:])},
		InvolvedObject: corev1.ObjectReference{APIVersion: "networking.k8s.io/v1", Kind: "Ingress", Namespace: ing.Namespace, Name: ing.Name, UID: ing.UID, ResourceVersion: ing.ResourceVersion},
		Type:           corev1.EventTypeWarning, Reason: reason, Message: text, Count: 1, Source: corev1.EventSource{Component: "meshgw-kubernetes"},
		FirstTimestamp: metav1.NewTime(now), LastTimestamp: metav1.NewTime(now),
	}
}
