package ingress_test

import (
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/meshgw/meshgw/routetable/routefile"

	"github.com/meshgw/meshgw/cmd/meshgw-kubernetes/internal/derive"
	"github.com/meshgw/meshgw/cmd/meshgw-kubernetes/internal/ingress"
)

func TestAnnotationsAndSettingsBecomeKeysOfTheTable(t *testing.T) {
	t.Parallel()
	c := new(ingress.Cluster)
	addService(t, c, "web", "http")
	c.ConfigMaps = []corev1.ConfigMap{{ObjectMeta: metav1.ObjectMeta{Namespace: "nginx", Name: "tcp"}, Data: map[string]string{"2222": "shop/web:80::PROXY"}}}
	annotations := `upstream-hash-by: $arg_room, affinity: cookie, session-cookie-domain: cookie.test, app-root: /app, auth-url: "http://login.auth.svc/check"`
	c.Ingresses = append(c.Ingresses, newIngress(t, "shop", "shop.test", annotations, "/app web Prefix", "/cart web Prefix"))
	c.Ingresses = append(c.Ingresses, newIngress(t, "next", "shop.test", `canary: "true"`, "/app web Prefix"))
	translator := ingress.Translator{Settings: ingress.Settings{
		Settings: derive.Settings{Region: "eu", Namespace: "meshgw", HTTP3: true},
		Options:  ingress.Options{Classes: []string{"nginx"}, TCPServices: "nginx/tcp", DefaultBackend: "shop/web"},
	}}
	plan := derive.NewPlan()
	translator.Add(plan, c)
	file, err := routefile.EncodeCompactJSON(plan.Table)
	if err != nil {
		t.Fatal(err)
	}
	for _, key := range []string{
		"buffer_body", "leading_slashes", "public_port", "request.authority", `"omit"`, "cookie.test", `"path":"/cart"`, `"host":"login.auth.svc"`, "x-sent-from",
		"keep_sessions", "http3", `"query":"room"`,
	} {
		if !strings.Contains(string(file), key) {
			t.Errorf("the table lacks %s", key)
		}
	}
}

func TestAddHeaderWithoutAlwaysLeavesErrorsAlone(t *testing.T) {
	t.Parallel()
	const snippet = `configuration-snippet: 'add_header Cache-Control max-age=9; add_header X-A a always;'`
	c := new(ingress.Cluster)
	addService(t, c, "web", "http")
	c.ConfigMaps = []corev1.ConfigMap{{
		ObjectMeta: metav1.ObjectMeta{Namespace: "nginx", Name: "config"},
		Data:       map[string]string{"allow-snippet-annotations": "true"},
	}}
	c.Ingresses = append(c.Ingresses, newIngress(t, "shop", "shop.test", snippet, "/ web Prefix"))
	translator := ingress.Translator{Settings: ingress.Settings{
		Settings: derive.Settings{Region: "eu", Namespace: "meshgw"},
		Options:  ingress.Options{Classes: []string{"nginx"}, Config: "nginx/config"},
	}}
	plan := derive.NewPlan()
	translator.Add(plan, c)
	file, err := routefile.EncodeCompactJSON(plan.Table)
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{`"add":{"x-a":"a"}`, `"by_status":[{"statuses":["2xx","3xx"],"add":{"cache-control":"max-age=9"}}]`} {
		if !strings.Contains(string(file), want) {
			t.Errorf("got %s, want %s", file, want)
		}
	}
}
