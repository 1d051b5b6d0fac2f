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
	leaseDuration = 6 * time.Second // after a crash of the copy that writes, until another one does
	renewDeadline = 5 * time.Second
	renewEvery    = time.Second
	renewTimeout  = 2 * time.Second // of one attempt
)

// Lead runs work whenever this copy of the program holds the Lease, until ctx ends. Its context ends with the Lease.
func Lead(ctx context.Context, config *rest.Config, settings derive.Settings, work func(context.Context)) error {
	host, err := os.Hostname()
	if err != nil {
		return err
	}
	config = rest.CopyConfig(config)
	config.Timeout = renewTimeout // also while an API server accepts connections and does not answer
	client, err := coordination.NewForConfig(config)
	if err != nil {
		return err
	}
	namespace, name := settings.Namespace, settings.OwnName(leaseName)
	endAbandoned(ctx, client.Leases(namespace), name)
	for ctx.Err() == nil {
		ended := make(chan struct{})
		elector, err := leaderelection.NewLeaderElector(leaderelection.LeaderElectionConfig{
			Lock: &resourcelock.LeaseLock{
				LeaseMeta: metav1.ObjectMeta{Namespace: namespace, Name: name}, Client: client,
				LockConfig: resourcelock.ResourceLockConfig{Identity: host + "_" + string(uuid.NewUUID())},
			},
			LeaseDuration: leaseDuration, RenewDeadline: renewDeadline, RetryPeriod: renewEvery, ReleaseOnCancel: true,
			Callbacks: leaderelection.LeaderCallbacks{
				OnStartedLeading: func(ctx context.Context) { defer close(ended); work(ctx) },
				OnStoppedLeading: func() {},
			},
		})
		if err != nil {
			return fmt.Errorf("prepare the Lease: %w", err)
		}
		elector.Run(ctx)
		if ctx.Err() == nil { // the Lease is lost, so there was one
			<-ended
		}
	}
	return nil
}

// endAbandoned ends a Lease that its holder has not renewed in time. Otherwise this copy would wait for as long once
// more: it does not know how old the Lease is. Clocks may differ, so both times are those of the API server.
func endAbandoned(ctx context.Context, leases coordination.LeaseInterface, name string) {
	lease, err := leases.Get(ctx, name, metav1.GetOptions{})
	if err != nil || lease.Spec.HolderIdentity == nil || *lease.Spec.HolderIdentity == "" {
		return
	}
	renewed := lastChange(lease)
	lease.Spec.HolderIdentity, lease.Spec.RenewTime = nil, new(metav1.NowMicro())                                                                                                 // without a new value there is no new time
	if now, err := leases.Update(ctx, lease, metav1.UpdateOptions{DryRun: []string{metav1.DryRunAll}}); err != nil || lastChange(now).Sub(renewed) <= leaseDuration+time.Second { // times have whole seconds
		return
	}
	if _, err := leases.Update(ctx, lease, metav1.UpdateOptions{}); err == nil { // else the holder has renewed it after all
		slog.Info("the copy that has written is gone")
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
