package controller

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/meshgw/meshgw/cmd/meshgw-kubernetes/internal/derive"
	"github.com/meshgw/meshgw/cmd/meshgw-kubernetes/internal/ingress"
)

// verdict is what the mesh has said to a plan.
type verdict struct {
	plan    *derive.Plan
	ingress *ingress.Result // nil = none are served
	answer  derive.Answer
}

// publish has the cluster told what the mesh has said, instead of what was to be told before.
func (w *writer) publish(v verdict) {
	select {
	case <-w.latest:
	default:
	}
	w.latest <- v
}

// tellLatest writes statuses until ctx ends. It works beside run: new endpoints must not wait until a thousand routes
// have got their status.
func (w *writer) tellLatest(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case v := <-w.latest:
			if err := w.tell(ctx, v); err != nil && ctx.Err() == nil {
				slog.Error("not every status is written, will try again", "error", err.Error())
				pause(ctx, retryAfter, nil)
				wake(w.changed)
			}
		}
	}
}

// tell writes one status or event after the other, so that thousands of them do not keep the API server from telling of
// new endpoints. It leaves the rest to a newer verdict, but not at once: endpoints may change all the time.
func (w *writer) tell(ctx context.Context, v verdict) (err error) {
	all, start := v.plan.Statuses(v.answer), time.Now()
	if v.ingress != nil {
		all = append(all, w.ingresses.news(v.ingress, v.answer.Refused, start)...)
	}
	for _, o := range all {
		if ctx.Err() != nil || time.Since(start) > tellAtLeast && (err != nil || len(w.latest) > 0) {
			break
		}
		err = errors.Join(err, w.tellOne(ctx, o))
	}
	return err
}

func (w *writer) tellOne(ctx context.Context, o client.Object) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	if e, isEvent := o.(*corev1.Event); isEvent {
		return w.writeEvent(ctx, e)
	}
	return w.writeStatus(ctx, o)
}

func (w *writer) writeStatus(ctx context.Context, o client.Object) error {
	switch err := w.cluster.Status().Update(ctx, o); {
	case apierrors.IsConflict(err): // it has changed
		wake(w.changed)
	case err != nil && !apierrors.IsNotFound(err):
		return fmt.Errorf("write the status of %T %s/%s: %w", o, o.GetNamespace(), o.GetName(), err)
	}
	return nil
}
