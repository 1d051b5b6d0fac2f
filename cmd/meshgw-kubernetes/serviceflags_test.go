package main

import (
	"strings"
	"testing"
)

func TestAWrongSettingForServicesIsRejectedWithItsName(t *testing.T) {
	for _, test := range []struct {
		args []string
		want string
	}{
		{[]string{"--controller-name", "internal"}, "--controller-name: expected DOMAIN/PATH"},
		{[]string{"--shared-namespaces", "shop,team-*"}, `--shared-namespaces: expected the name of a namespace, or * for all, got "team-*"`},
		{[]string{"--service", `{"type": "Balancer"}`}, "--service: type: expected LoadBalancer"},
		{[]string{"--service", `{"annotation": {}}`}, `unknown field "annotation"`},
		{[]string{"--service", `{"annotations": {"a b": "c"}}`}, "--service: annotations"},
		{[]string{"--service", `{"loadBalancerIP": "192.0.2.1"}`}, "cannot share an address"},
		{[]string{"--ingress-service", `{"type": "NodePort"}`}, "needs --ingress-class"},
		{[]string{"--separate-ingress", `{"config": "a/b"}`}, "class: expected the name of an IngressClass"},
		{[]string{"--separate-ingress", `{"class": "a", "service": {"loadBalancerIP": "a.test"}}`}, "service.loadBalancerIP: expected an IP address"},
		{[]string{"--ingress-class", "a,b", "--separate-ingress", `{"class": "b"}`}, "b has a load balancer already"},
	} {
		var out strings.Builder
		if code := run(t.Context(), append(test.args, "--kubeconfig", t.TempDir()+"/none"), &out, &out); code != 2 || !strings.Contains(out.String(), test.want) {
			t.Errorf("%q: got %d and %s, want 2 and %s", test.args, code, &out, test.want)
		}
	}
}
