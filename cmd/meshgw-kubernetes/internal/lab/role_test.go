//go:build kubernetes

package lab

import (
	"context"
	"slices"
	"testing"

	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// The ClusterRole of version 0.3.0 does not allow reading TCPRoutes and TLSRoutes.
func TestRoutesAreServedWithAnOlderRole(t *testing.T) {
	ctx, roles := context.WithoutCancel(t.Context()), here.client.RbacV1().ClusterRoles()
	role, err := roles.Get(ctx, "meshgw-kubernetes", metav1.GetOptions{})
	if err != nil {
		t.Fatal(err)
	}
	restartWith := func(rules []rbacv1.PolicyRule) {
		killControllers(t)
		role.Rules = rules
		if role, err = roles.Update(ctx, role, metav1.UpdateOptions{}); err != nil {
			t.Fatal(err)
		}
		for range 2 {
			if err := here.startController(); err != nil {
				t.Fatal(err)
			}
		}
	}
	current, older := role.Rules, role.DeepCopy().Rules
	for i := range older {
		older[i].Resources = slices.DeleteFunc(older[i].Resources, func(r string) bool { return r == "tcproutes" || r == "tlsroutes" })
	}
	restartWith(older)
	defer restartWith(current)
	openShop(t, "older-role") // waits until its HTTPRoute is served
}
