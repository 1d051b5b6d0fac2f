package controller

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/uuid"
	coordination "k8s.io/client-go/kubernetes/typed/coordination/v1"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/leaderelection"
	"k8s.io/client-go/tools/leaderelection/resourcelock"

	"github.com/meshgw/meshgw/cmd/meshgw-kubernetes/internal/derive"
)

const (
	leaseName     = "meshgw-kubernetes"
	leaseDuration = 6 * time.Second // how long it takes another replica to take over after the leader crashes
	renewDeadline = 5 * time.Second
	renewEvery    = time.Second
	renewTimeout  = 2 * time.Second // the limit for one attempt to renew the Lease
)

// Lead runs work whenever this replica holds the Lease, until ctx ends. The context of work is cancelled when the Lease is
// lost.
func Lead(ctx context.Context, config *rest.Config, settings derive.Settings, work func(context.Context)) error {
	host, err := os.Hostname()
	if err != nil {
		return err
	}
	config = rest.CopyConfig(config)
	// The timeout also covers an API server that accepts connections but does not respond.
	config.Timeout = renewTimeout
	client, err := coordination.NewForConfig(config)
	if err != nil {
		return err
	}
	namespace := settings.Namespace
	name := settings.OwnName(leaseName)
	endAbandoned(ctx, client.Leases(namespace), name)
	// With the same identity in every election, a leader can renew its own Lease after an outage of the API server.
	identity := host + "_" + string(uuid.NewUUID())
	for ctx.Err() == nil {
		ended := make(chan struct{})
		elector, err := leaderelection.NewLeaderElector(leaderelection.LeaderElectionConfig{
			Lock: &resourcelock.LeaseLock{
				LeaseMeta:  metav1.ObjectMeta{Namespace: namespace, Name: name},
				Client:     client,
				LockConfig: resourcelock.ResourceLockConfig{Identity: identity},
			},
			LeaseDuration:   leaseDuration,
			RenewDeadline:   renewDeadline,
			RetryPeriod:     renewEvery,
			ReleaseOnCancel: true,
			Callbacks: leaderelection.LeaderCallbacks{
				OnStartedLeading: func(ctx context.Context) {
					defer close(ended)
					work(ctx)
				},
				OnStoppedLeading: func() {},
			},
		})
		if err != nil {
			return fmt.Errorf("prepare the Lease: %w", err)
		}
		elector.Run(ctx)
		if ctx.Err() == nil { // this replica held the Lease and has lost it
			<-ended
		}
	}
	return nil
}

// endAbandoned releases a Lease that its holder has not renewed in time. Leader election does not know how old the Lease is,
// so this replica would otherwise wait for another full lease duration. Clocks may differ, so both times come from the API
// server.
func endAbandoned(ctx context.Context, leases coordination.LeaseInterface, name string) {
	lease, err := leases.Get(ctx, name, metav1.GetOptions{})
	if err != nil || lease.Spec.HolderIdentity == nil || *lease.Spec.HolderIdentity == "" {
		return
	}
	renewed := lastChange(lease)
	// The API server records a new time only if a value changes.
	lease.Spec.HolderIdentity = nil
	lease.Spec.RenewTime = new(metav1.NowMicro())
	now, err := leases.Update(ctx, lease, metav1.UpdateOptions{DryRun: []string{metav1.DryRunAll}})
	// The timestamps are in whole seconds.
	if err != nil || lastChange(now).Sub(renewed) <= leaseDuration+time.Second {
		return
	}
	// The update fails if the holder has just renewed the Lease.
	if _, err := leases.Update(ctx, lease, metav1.UpdateOptions{}); err == nil {
		slog.Info("released the expired Lease of the previous leader")
	}
}

// lastChange returns when a Lease was changed, by the clock of the API server.
func lastChange(lease *coordinationv1.Lease) (last time.Time) {
	for _, f := range lease.ManagedFields {
		if f.Time != nil && f.Time.After(last) {
			last = f.Time.Time
		}
	}
	return last
}
