package controller

import (
	"context"
	"errors"
	"fmt"
	"reflect"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/meshgw/meshgw/cmd/meshgw-kubernetes/internal/derive"
)

// writeServices reconciles the Services of Gateways and Ingresses with the plan. A rejected Service does not block the other
// Services.
func (w *writer) writeServices(ctx context.Context, all []corev1.Service, plan *derive.Plan) (err error) {
	existing := map[client.ObjectKey]*corev1.Service{}
	for i := range all {
		if s := &all[i]; w.settings.Owns(s) {
			existing[client.ObjectKeyFromObject(s)] = s
		}
	}
	for i := range plan.Services {
		s := &plan.Services[i]
		name := client.ObjectKeyFromObject(s)
		is := existing[name]
		delete(existing, name)
		if is != nil && derive.HasAll(is, s) && reflect.DeepEqual(w.services[name], s) {
			continue
		}
		if refusal := w.apply(ctx, s); refusal != nil {
			err = errors.Join(err, fmt.Errorf("write Service %s: %w", name, refusal))
			continue
		}
		w.services[name] = s
	}
	for name, s := range existing {
		// Without the definition, it is not known which Gateways exist.
		if plan.Keeps(s) || (!w.kinds.gateways && derive.IsOfGateway(s)) {
			continue
		}
		unchanged := client.Preconditions{ResourceVersion: &s.ResourceVersion}
		if refusal := w.cluster.Delete(ctx, s, unchanged); refusal != nil && !apierrors.IsNotFound(refusal) {
			err = errors.Join(err, fmt.Errorf("delete Service %s: %w", name, refusal))
		}
		delete(w.services, name)
	}
	return err
}

// apply writes a Service with server-side apply. That removes the fields that this controller no longer sets, and keeps the
// fields that other managers have set.
func (w *writer) apply(ctx context.Context, s *corev1.Service) error {
	fields, err := runtime.DefaultUnstructuredConverter.ToUnstructured(s)
	if err != nil {
		return err
	}
	delete(fields, "status")
	applied := client.ApplyConfigurationFromUnstructured(&unstructured.Unstructured{Object: fields})
	return w.cluster.Apply(ctx, applied, client.FieldOwner("meshgw-kubernetes"), client.ForceOwnership)
}
