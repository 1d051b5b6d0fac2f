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

// verdict is a plan together with the mesh's response to it.
type verdict struct {
	plan    *derive.Plan
	ingress []*ingress.Result // one for each load balancer of Ingresses
	answer  derive.Answer
}

// publish queues a verdict for the status writer. It replaces a verdict that is still waiting.
func (w *writer) publish(v verdict) {
	select {
	case <-w.latest:
	default:
	}
	w.latest <- v
}

// tellLatest writes statuses until ctx ends. It runs concurrently with run, so that new endpoints do not wait for the
// statuses of a thousand routes.
func (w *writer) tellLatest(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case v := <-w.latest:
			if err := w.tell(ctx, v); err != nil && ctx.Err() == nil {
				w.monitor.StatusFailed()
				slog.Error("could not write all statuses; retrying", "error", err.Error())
				pause(ctx, retryAfter, nil)
				wake(w.changed)
			}
		}
	}
}

// tell writes the statuses and events one at a time, and pauses after each write for as long as the write took. Otherwise
// thousands of writes could delay the API server's updates of endpoints. A newer verdict interrupts tell, but only after
// tellAtLeast, because endpoints may change all the time.
func (w *writer) tell(ctx context.Context, v verdict) (err error) {
	all := v.plan.Statuses(v.answer)
	start := time.Now()
	for _, result := range v.ingress {
		all = append(all, w.ingresses.news(result, v.answer.Refused, start)...)
	}
	isOutdated := false
	for _, o := range all {
		shouldYield := time.Since(start) > tellAtLeast && (err != nil || len(w.latest) > 0)
		if ctx.Err() != nil || shouldYield {
			return err
		}
		if w.written[o.GetUID()] == o.GetResourceVersion() && o.GetUID() != "" {
			// The verdict is older than the last write of this object.
			isOutdated = true
			continue
		}
		begin := time.Now()
		if refusal := w.tellOne(ctx, o); apierrors.IsConflict(refusal) {
			isOutdated = true
		} else {
			err = errors.Join(err, refusal)
		}
		pause(ctx, min(time.Since(begin), longestRest), nil)
	}
	if isOutdated {
		wake(w.changed)
	} else if len(all) == 0 {
		clear(w.written)
	}
	return err
}

func (w *writer) tellOne(ctx context.Context, o client.Object) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	if e, isEvent := o.(*corev1.Event); isEvent {
		return w.writeEvent(ctx, e)
	}
	version := o.GetResourceVersion()
	if err := w.cluster.Status().Update(ctx, o); client.IgnoreNotFound(err) != nil {
		return fmt.Errorf("write the status of %T %s/%s: %w", o, o.GetNamespace(), o.GetName(), err)
	}
	if o.GetResourceVersion() != version {
		w.written[o.GetUID()] = version
	}
	return nil
}
