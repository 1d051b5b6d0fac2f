package issuance_test

import (
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/meshgw/meshgw/node/certificates/issuance"
)

func TestReplacedCertificatesAreDueAndServedUntilThen(t *testing.T) {
	t.Parallel()
	s := newStore()
	s.SetAccount(noon, "old account")
	old := certificate(noon)
	old.Key = "old key"
	s.Succeed("a", "shop.example", old)
	now := noon.Add(time.Hour)
	if is, _ := due(s, now, alone(), "shop.example"); is {
		t.Fatal("it is due before")
	}
	if err := s.Replace(now, "new account"); err != nil {
		t.Fatal(err)
	}
	if is, _ := due(s, now, alone(), "shop.example"); !is {
		t.Error("it is not due")
	}
	if c, ok := s.Certificate("shop.example"); !ok || c.Key != "old key" || s.Account() != "new account" {
		t.Errorf("served is %+v, the account is %s", c, s.Account())
	}

	begun, _ := s.Begin(now, alone(), "shop.example")
	s.Succeed("a", "shop.example", certificate(begun))
	r, ok := s.ReplacedCertificates()["shop.example"]
	if !ok || r.IsDone() || r.Key != "old key" {
		t.Fatalf("to revoke is %+v", r)
	}
	account, _ := s.ReplacedAccount()
	s.SetRevoked(now, "shop.example", r, "")
	s.SetRevoked(now, "", account, "")
	if all := s.ReplacedCertificates(); !all["shop.example"].IsDone() || strings.Contains(string(s.Snapshot()), "old ") {
		t.Errorf("the old keys are kept: %+v", all)
	}
	s.ForgetReplaced()
	if len(s.ReplacedCertificates()) != 0 {
		t.Error("what was replaced is kept for ever")
	}
	if is, _ := due(s, now.Add(time.Hour), issuance.View{Self: "a", Nodes: []string{"a"}}, "shop.example"); is {
		t.Error("it is ordered again and again")
	}
}

func TestTheCertificatesOfManyNamesCanBeReplaced(t *testing.T) {
	t.Parallel()
	s, c := newStore(), issuance.Certificate{Life: issuance.Life{Until: noon}}
	for i := range issuance.MaxNames/3 + 1 {
		s.Succeed("a", strconv.Itoa(i), c)
	}
	if _, err := s.PrepareReplace(noon.Add(time.Hour), "new account"); err != nil {
		t.Error(err)
	}
}
