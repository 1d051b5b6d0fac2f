package issuance_test

import (
	"testing"
	"time"

	"github.com/meshgw/meshgw/node/certificates/issuance"
)

func TestANewcomerDoesNotReplaceTheAccountOfTheMesh(t *testing.T) {
	t.Parallel()
	for name, open := range map[string]func(*issuance.Store) error{
		"an older account": func(s *issuance.Store) error {
			s.SetAccount(noon, "mesh")
			return nil
		},
		"an account without a date": func(s *issuance.Store) error {
			s.SetUndatedAccount("mesh")
			s.DateAccount()
			return nil
		},
		"a replaced account": func(s *issuance.Store) error {
			s.SetAccount(noon, "stolen")
			return s.Replace(noon.Add(time.Hour), "mesh")
		},
	} {
		for _, key := range []string{"a lesser key", "the greater key"} {
			mesh, newcomer := newStore(), newStore()
			if err := open(mesh); err != nil {
				t.Fatal(err)
			}
			newcomer.SetAccount(noon.Add(time.Second), key)
			exchange(t, mesh, newcomer)
			if mesh.Account() != "mesh" || newcomer.Account() != "mesh" {
				t.Errorf("%s: the mesh has %q, and the newcomer %q", name, mesh.Account(), newcomer.Account())
			}
		}
	}
}

func TestAnAccountWithoutADateStaysReplaced(t *testing.T) {
	t.Parallel()
	mesh, away := newStore(), newStore()
	mesh.SetUndatedAccount("stolen")
	exchange(t, mesh, away)
	if err := mesh.Replace(noon, "new"); err != nil {
		t.Fatal(err)
	}
	mesh.DateAccount()
	away.DateAccount()
	exchange(t, mesh, away)
	if mesh.Account() != "new" || away.Account() != "new" {
		t.Errorf("got %q and %q, want the new account", mesh.Account(), away.Account())
	}
}

func TestSetAccountKeepsAnExistingAccount(t *testing.T) {
	t.Parallel()
	s := newStore()
	s.SetAccount(noon, "first")
	if got := s.SetAccount(noon.Add(-time.Hour), "second"); got != "first" || s.Account() != "first" {
		t.Errorf("got %q and the account %q, want the first account", got, s.Account())
	}
}
