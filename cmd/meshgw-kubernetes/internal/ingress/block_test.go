package ingress_test

import (
	"fmt"
	"testing"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/replica"

	"github.com/meshgw/meshgw/cmd/meshgw-kubernetes/internal/ingress"
)

func TestManyBlockedAgentsAndManyPathsFitInTheTable(t *testing.T) {
	if testing.Short() {
		t.Skip("builds a large table; make test-long runs it")
	}
	t.Parallel()
	agents, paths := "~*bot", make([]string, 150)
	for i := range paths {
		agents, paths[i] = agents+fmt.Sprintf(",~*Crawler%d", i), fmt.Sprintf("/%d web Prefix", i)
	}
	spec, _ := translate(t, &ingress.Cluster{
		Ingresses:  []networkingv1.Ingress{newIngress(t, "a", "a.test", "", paths...)},
		ConfigMaps: []corev1.ConfigMap{{ObjectMeta: metav1.ObjectMeta{Namespace: "nginx", Name: "config"}, Data: map[string]string{"block-user-agents": agents}}},
	}, ingress.Settings{Options: ingress.Options{Config: "nginx/config"}})
	if _, err := replica.NewStore("a").Prepare(replica.Edit{Spec: spec}); err != nil {
		t.Error(err)
	}
}

func TestBlockedAgentsCauseNoBypassWarning(t *testing.T) {
	t.Parallel()
	spec, _ := translate(t, &ingress.Cluster{
		Ingresses:  []networkingv1.Ingress{newIngress(t, "a", "a.test", `use-regex: "true"`, "/api/v[12] web ImplementationSpecific")},
		ConfigMaps: []corev1.ConfigMap{{ObjectMeta: metav1.ObjectMeta{Namespace: "nginx", Name: "config"}, Data: map[string]string{"block-user-agents": "~*bot"}}},
	}, ingress.Settings{Options: ingress.Options{Config: "nginx/config"}})
	for _, warning := range routetable.ValidateFirst(spec, 100) {
		if warning.Name == "bypassed" {
			t.Errorf("%s: %s", warning.Object, warning.Message)
		}
	}
}
