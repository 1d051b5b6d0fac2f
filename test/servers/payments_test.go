//go:build servers

package servers

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/quota/billing"
	"github.com/meshgw/meshgw/test/poll"
)

const (
	stripeKey     = "sk_test_mock"
	webhookSecret = "whsec_mock"
)

type stripeObject struct {
	ID             string            `json:"id"`
	Object         string            `json:"object"`
	Customer       string            `json:"customer"`
	Amount         int64             `json:"amount"`
	AmountRefunded int64             `json:"amount_refunded"`
	Status         string            `json:"status,omitempty"`
	Captured       bool              `json:"captured"`
	Metadata       map[string]string `json:"metadata"`
}

// mockStripe lists charges, and lists and creates invoice items. Its pages have two objects. It forgets idempotency keys
// at once, as Stripe does after a day.
type mockStripe struct {
	mu      sync.Mutex
	objects []stripeObject
}

func (m *mockStripe) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	kind := map[string]string{"/v1/charges": "charge", "/v1/invoiceitems": "invoiceitem"}[r.URL.Path]
	var result any
	switch amount, err := strconv.ParseInt(r.FormValue("amount"), 10, 64); {
	case r.Header.Get("Authorization") != "Bearer "+stripeKey || kind == "":
	case r.Method == http.MethodGet:
		all := m.list(kind, r.FormValue("customer"))
		all = all[1+slices.IndexFunc(all, func(o stripeObject) bool { return o.ID == r.FormValue("starting_after") }):]
		result = map[string]any{"object": "list", "url": r.URL.Path, "data": all[:min(2, len(all))], "has_more": len(all) > 2}
	case kind == "invoiceitem" && err == nil && r.FormValue("currency") != "" && r.Header.Get("Idempotency-Key") != "":
		metadata := map[string]string{"statement": r.FormValue("metadata[statement]")}
		result = m.add(stripeObject{Object: kind, Customer: r.FormValue("customer"), Amount: amount, Metadata: metadata})
	}
	if result == nil {
		http.Error(w, `{"error": {"type": "invalid_request_error", "message": "unexpected call"}}`, http.StatusBadRequest)
		return
	}
	_ = json.NewEncoder(w).Encode(result) // the client reports a broken response
}

func (m *mockStripe) add(o stripeObject) stripeObject {
	m.mu.Lock()
	defer m.mu.Unlock()
	o.ID = fmt.Sprint(o.Object, "_", len(m.objects))
	m.objects = append(m.objects, o)
	return o
}

// list returns the newest object first.
func (m *mockStripe) list(kind, customer string) []stripeObject {
	m.mu.Lock()
	defer m.mu.Unlock()
	all := []stripeObject{}
	for _, o := range slices.Backward(m.objects) {
		if o.Object == kind && o.Customer == customer {
			all = append(all, o)
		}
	}
	return all
}

func (m *mockStripe) charge(customer, status string, cents int64, metadata map[string]string) stripeObject {
	isCaptured := status == "succeeded"
	return m.add(stripeObject{Object: "charge", Customer: customer, Amount: cents, Status: status, Captured: isCaptured, Metadata: metadata})
}

func (m *mockStripe) refund(charge stripeObject, cents int64) stripeObject {
	m.mu.Lock()
	defer m.mu.Unlock()
	charge.AmountRefunded += cents
	m.objects[slices.IndexFunc(m.objects, func(o stripeObject) bool { return o.ID == charge.ID })] = charge
	return charge
}

// shop is the application of the manual between a mesh and a mock of Stripe.
type shop struct {
	*seller
	stripe  *mockStripe
	env     []string
	webhook string
}

const paymentsPage = "payments.md"

func startShop(t *testing.T) *shop {
	t.Helper()
	routes := blockOf(t, paymentsPage, "Prepare the mesh", "yaml")
	s := &shop{seller: startSeller(t, routes, func(http.ResponseWriter, *http.Request) {}), stripe: &mockStripe{}}
	provider := httptest.NewServer(s.stripe)
	t.Cleanup(provider.Close)

	code := blockOf(t, paymentsPage, "The application", "python")
	if lines := strings.Count(code, "\n"); lines >= 100 {
		t.Errorf("the application has %d lines, want fewer than 100", lines)
	}
	const client = `stripe.StripeClient(os.environ["STRIPE_API_KEY"]`
	if !strings.Contains(code, client) {
		t.Fatal("cannot point the application at the mock, because it lacks", client)
	}
	code = strings.Replace(code, client, fmt.Sprintf(`%s, base_addresses={"api": %q}`, client, provider.URL), 1)
	code = strings.Replace(code, "CENTS_PER_1000_CALLS = 40", "CENTS_PER_1000_CALLS = 7000", 1) // a few calls must cost something
	s.save("payments.py", code)
	s.env = []string{
		"MESHGW_URL=http://" + s.nodes[0].Listen.Admin, "MESHGW_TOKEN=" + applicationToken,
		"STRIPE_API_KEY=" + stripeKey, "STRIPE_WEBHOOK_SECRET=" + webhookSecret,
	}
	_, command, _ := strings.Cut(blockOf(t, paymentsPage, "Receive purchases and refunds", "sh"), "\n") // the first line installs
	s.webhook = "http://" + startPython(t, command, "127.0.0.1:9002", map[string]string{"payments.py": code}, s.env...) + "/webhook"
	return s
}

// notify sends an event about a charge, signed with a secret.
func (s *shop) notify(charge stripeObject, secret string, want int) {
	s.t.Helper()
	kind := "charge.succeeded"
	if charge.AmountRefunded > 0 {
		kind = "charge.refunded"
	}
	event, err := json.Marshal(map[string]any{"id": "evt_1", "object": "event", "type": kind, "data": map[string]any{"object": charge}})
	s.must(err)
	now := time.Now().Unix()
	mac := hmac.New(sha256.New, []byte(secret))
	fmt.Fprintf(mac, "%d.%s", now, event)
	header := http.Header{"Content-Type": {"application/json"}, "Stripe-Signature": {fmt.Sprintf("t=%d,v1=%x", now, mac.Sum(nil))}}
	if got, text := post(s.t, s.webhook, string(event), header); got != want {
		s.t.Fatalf("the webhook got %d %s, want %d", got, text, want)
	}
}

// wantTotals checks the totals at the node that the application does not call.
func (s *shop) wantTotals(tenant string, granted, withdrawn int64) {
	s.t.Helper()
	usage, err := s.nodes[1].Admin.TenantUsage(s.t.Context(), tenant)
	s.must(err)
	if got := usage.Limits[0].Credits.Totals; got == nil || got.Granted != granted || got.Withdrawn != withdrawn {
		s.t.Errorf("got %+v, want %d granted and %d withdrawn", got, granted, withdrawn)
	}
}

// bill waits until a tenant's statement has its calls, sends the statements twice, and checks the tenant's invoice items.
func (s *shop) bill(month billing.Month, tenant string, used int64, wantCents ...int64) {
	s.t.Helper()
	poll.Until(s.t, "the statement has all calls", func() bool {
		usage, err := s.nodes[0].Admin.TenantUsageIn(s.t.Context(), tenant, month.String())
		return err == nil && len(usage.Limits) == 1 && usage.Limits[0].Used == used
	})
	command := strings.Replace(blockOf(s.t, paymentsPage, "Send the statements", "sh"), "2027-01", month.String(), 1)
	for range 2 {
		poll.NoError(s.t, "the list is complete", func() error {
			out, err := s.shell(command, s.env...)
			if err != nil {
				return fmt.Errorf("%w: %s", err, out)
			}
			return nil
		})
	}
	var got []int64
	for _, item := range slices.Backward(s.stripe.list("invoiceitem", tenant)) {
		got = append(got, item.Amount)
	}
	if !slices.Equal(got, wantCents) {
		s.t.Errorf("got invoice items of %v cents for %s, want %v", got, tenant, wantCents)
	}
}

func TestTheRecipeForPaymentsCanBeRepeated(t *testing.T) {
	t.Parallel()
	s := startShop(t)
	month := billing.MonthAt(time.Now()) + 1 // in its middle, so that it cannot end during the test
	for _, n := range s.nodes {
		s.must(n.Admin.SetClock(t.Context(), time.Until(month.Start().AddDate(0, 0, 10))))
	}

	const prepaid = "cus_prepaid"
	first := s.stripe.charge(prepaid, "succeeded", 100, map[string]string{"credits": "10"})
	s.notify(first, webhookSecret, http.StatusInternalServerError) // the tenant does not exist yet
	key := s.signUp(prepaid, api.TenantSignUp{Plan: "prepaid"})
	s.notify(first, "whsec_other", http.StatusBadRequest)
	s.call(1, "/", key, "", http.StatusPaymentRequired)
	s.notify(first, webhookSecret, http.StatusNoContent)
	s.call(1, "/", key, "", http.StatusOK)

	s.stripe.charge(prepaid, "failed", 900, map[string]string{"credits": "900"})
	subscription := s.stripe.charge(prepaid, "succeeded", 2900, map[string]string{})
	second := s.stripe.charge(prepaid, "succeeded", 400, map[string]string{"credits": "50"})
	refunded := s.stripe.refund(second, 80)
	for _, charge := range []stripeObject{refunded, second, subscription, first, refunded} {
		s.notify(charge, webhookSecret, http.StatusNoContent)
		s.wantTotals(prepaid, 60, 10)
	}
	s.bill(month, prepaid, 1, 0)

	const pro = "cus_pro"
	key = s.signUp(pro, api.TenantSignUp{Plan: "pro", Quotas: &map[string]api.OwnQuota{"calls": {Quota: new(int64(2))}}})
	for i := range 5 {
		s.call(i%2, "/", key, "", http.StatusOK)
	}
	s.bill(month, pro, 5, 3*7)
	s.call(1, "/", key, "", http.StatusOK) // like a late count
	s.bill(month, pro, 6, 3*7, 7)
}
