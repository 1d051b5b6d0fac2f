package controller

import (
	"context"
	"crypto/sha256"
	"fmt"
	"log/slog"
	"maps"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/meshgw/meshgw/cmd/meshgw-kubernetes/internal/derive"
	"github.com/meshgw/meshgw/cmd/meshgw-kubernetes/internal/ingress"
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

// news returns events that say what is different and were not written yet, and the Ingresses whose address changes.
func (i *ingresses) news(result *ingress.Result, refused map[string]string, now time.Time) (all []client.Object) {
	maps.DeleteFunc(i.told, func(_ string, at time.Time) bool { return now.Sub(at) >= eventsLast }) // so that they are written again
	for _, of := range result.Notes(refused) {
		for _, n := range of.Notes {
			if e := newEvent(of.Ingress, n, now); i.told[e.Namespace+"/"+e.Name].IsZero() {
				all = append(all, e)
			}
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
	if err != nil && !apierrors.IsAlreadyExists(err) && !apierrors.IsNotFound(err) && !apierrors.HasStatusCause(err, corev1.NamespaceTerminatingCause) {
		return fmt.Errorf("write an event of Ingress %s: %w", of, err)
	}
	w.ingresses.told[e.Namespace+"/"+e.Name] = time.Now()
	slog.Warn("Ingress is served differently than by ingress-nginx", "ingress", of, "reason", e.Message)
	return nil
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
