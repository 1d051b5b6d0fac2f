// Package controller watches the objects of a cluster, applies them to a mesh, and writes their statuses.
//
//   - lease.go elects the leader, and controller.go has the leader's reconcile loop.
//   - kinds.go discovers the installed custom resource definitions, and objects.go watches and caches the objects.
//   - statuses.go writes statuses, and services.go writes the Services of the load balancers.
//   - ingresses.go adds the Ingresses to the plan, and reports their differences as events.
package controller

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/meshgw/meshgw/api"

	"github.com/meshgw/meshgw/cmd/meshgw-kubernetes/internal/certificates"
	"github.com/meshgw/meshgw/cmd/meshgw-kubernetes/internal/derive"
	"github.com/meshgw/meshgw/cmd/meshgw-kubernetes/internal/mesh"
	"github.com/meshgw/meshgw/cmd/meshgw-kubernetes/internal/monitor"
)

const (
	checkEvery = 10 * time.Second       // between two reconciliations if nothing changes
	retryAfter = time.Second            // the wait before the next attempt after an error
	waitNodes  = 200 * time.Millisecond // between two checks whether the nodes have opened a port
	collect    = 20 * time.Millisecond  // how long to wait for further changes, to handle them in one batch
	// longestRest is the longest pause after a status write. A slower write is due to latency, not load.
	longestRest = 20 * time.Millisecond
	// tellAtLeast is the minimum time spent on a verdict's statuses before a newer verdict replaces it.
	tellAtLeast = time.Second
	timeout     = 30 * time.Second // the limit for one step, such as a reconciliation
)

// Controller applies a cluster's objects to a mesh, and writes their statuses back to the cluster.
type Controller struct {
	Cluster  *rest.Config
	Mesh     *api.Client // the admin API of any node in the region
	Settings derive.Settings
	Monitor  *monitor.Monitor
	Ingresses
}

// Run reconciles until ctx ends. Each attempt connects and reads the cluster again, because an existing connection backs off
// for too long after an outage of the API server.
func (c *Controller) Run(ctx context.Context) {
	slog.Info("became the leader")
	c.Monitor.SetLeader(true)
	defer c.Monitor.SetLeader(false)
	for ctx.Err() == nil {
		switch err := c.run(ctx); {
		case errors.Is(err, errNewDefinitions):
			slog.Info("new custom resource definitions were installed; restarting the watches")
		case errors.Is(err, mesh.ErrMoved):
			slog.Warn("starting again; the earlier objects stay in the mesh", "reason", mesh.ErrMoved.Error())
			pause(ctx, retryAfter, nil)
		case err != nil && ctx.Err() == nil:
			c.Monitor.SyncFailed(err)
			slog.Error("could not start reconciling; retrying", "error", err.Error())
			pause(ctx, retryAfter, nil)
		}
	}
	slog.Info("no longer the leader")
}

// pause waits for a time, until ctx ends, or until something has changed.
func pause(ctx context.Context, d time.Duration, changed <-chan struct{}) {
	select {
	case <-ctx.Done():
	case <-changed:
	case <-time.After(d):
	}
}

func (c *Controller) run(ctx context.Context) error {
	scheme, err := newScheme()
	if err != nil {
		return err
	}
	w := writer{
		settings: c.Settings,
		monitor:  c.Monitor,
		services: map[client.ObjectKey]*corev1.Service{},
		changed:  make(chan struct{}, 1),
		latest:   make(chan verdict, 1),
		written:  map[types.UID]string{},
	}
	if w.cluster, err = client.New(c.Cluster, client.Options{Scheme: scheme}); err != nil {
		return err
	}
	defined, missing, err := findDefinitions(c.Cluster)
	if err != nil {
		return err
	}
	kinds := kinds{definitions: defined, ingresses: len(c.Groups) > 0}
	if len(missing) > 0 {
		slog.Info("some kinds are not served until their custom resource definitions are installed", "kinds", missing)
	}
	if w.mesh, err = mesh.Open(ctx, c.Mesh); err != nil {
		return err
	}
	w.settings.Region = w.mesh.Region
	w.settings.Experimental = defined.isExperimental
	w.settings.Checker = new(certificates.Checker)
	if kinds.ingresses {
		if w.ingresses, err = newIngresses(ctx, w.cluster, c.Ingresses, w.settings); err != nil {
			return err
		}
		kinds.ingressClasses = w.ingresses.hasClasses
	}
	w.kinds = kinds
	objects, err := watch(ctx, c.Cluster, scheme, kinds, w.changed)
	if err != nil {
		return err
	}
	watching, ctx := errgroup.WithContext(ctx)
	watching.Go(func() error { return objects.Start(ctx) })
	watching.Go(func() error { return w.run(ctx, objects) })
	watching.Go(func() error { return w.tellLatest(ctx) })
	watching.Go(func() error { return awaitDefinitions(ctx, c.Cluster, missing) })
	return watching.Wait()
}

// writer reconciles the mesh and the cluster with the cluster's objects.
type writer struct {
	settings derive.Settings
	cluster  client.Client
	mesh     *mesh.Mesh
	monitor  *monitor.Monitor
	services map[client.ObjectKey]*corev1.Service // the Services as they were last written
	changed  chan struct{}                        // signals that a reconciliation is needed
	latest   chan verdict                         // the newest verdict whose statuses are waiting to be written
	// written has the resource versions whose status was already updated. It is cleared when all statuses are written.
	written map[types.UID]string

	leftOut   int // objects that did not fit in the last plan
	kinds     kinds
	ingresses *ingresses // nil if Ingresses are not served
}

// run writes after each change, until ctx ends or the nodes have moved to another region.
func (w *writer) run(ctx context.Context, objects cache.Cache) error {
	if !objects.WaitForCacheSync(ctx) {
		return ctx.Err()
	}
	for ctx.Err() == nil {
		next := checkEvery
		switch isDone, err := w.write(ctx, objects); {
		case ctx.Err() != nil:
		case errors.Is(err, mesh.ErrMoved):
			return err
		case err != nil:
			slog.Error("reconciliation failed; retrying", "error", err.Error())
			next = retryAfter
		case !isDone:
			next = waitNodes
		}
		pause(ctx, next, w.changed)
		pause(ctx, collect, nil)
	}
	return nil
}

// write reconciles once. isDone is false until the nodes have opened all ports.
func (w *writer) write(ctx context.Context, objects client.Reader) (isDone bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	start := time.Now()
	cluster, v, err := w.writeMesh(ctx, objects)
	if err != nil {
		w.monitor.SyncFailed(err)
		return false, err // a status must not claim what the mesh has not accepted
	}
	w.monitor.Synced(monitor.Sync{
		Took:      time.Since(start),
		Routes:    len(v.plan.Table.Routes),
		Refused:   len(v.answer.Refused),
		Ingresses: countIngresses(&v),
	})
	isDone = true
	for _, l := range v.plan.Table.Listeners {
		isDone = isDone && v.answer.Listening[l.Name]
	}
	w.publish(v)
	if err = w.writeServices(ctx, cluster.Services, v.plan); err != nil {
		w.monitor.ServiceFailed()
	}
	return isDone, err
}

// writeMesh translates the objects and writes the result to the mesh.
func (w *writer) writeMesh(ctx context.Context, objects client.Reader) (cluster *derive.Cluster, v verdict, err error) {
	if cluster, err = read(ctx, objects, w.kinds); err != nil {
		return nil, v, err
	}
	if cluster.RemoteSets, err = w.mesh.RemoteSets(ctx, time.Now()); err != nil {
		return nil, v, err
	}
	v.plan = derive.From(cluster, w.settings)
	if w.ingresses != nil {
		if v.ingress, err = w.ingresses.add(ctx, objects, v.plan, cluster); err != nil {
			return nil, v, err
		}
	}
	v.plan.Fit()
	if n := len(v.plan.LeftOut); n != w.leftOut {
		slog.Warn(
			"the number of objects that do not fit in the mesh has changed; statuses and events name them",
			"objects", n,
		)
		w.leftOut = n
	}
	if v.answer.Refused, err = w.mesh.Write(ctx, time.Now(), v.plan); err != nil {
		return nil, v, err
	}
	v.answer.Listening, err = w.mesh.Listening(ctx)
	return cluster, v, err
}
