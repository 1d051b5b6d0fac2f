package access_test

import (
	"log/slog"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/meshgw/meshgw/cmd/meshgw-events/internal/access"
)

func TestNoPortIsOpenToStrangers(t *testing.T) {
	tokens := filepath.Join(t.TempDir(), "tokens")
	if err := os.WriteFile(tokens, []byte("secret\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, test := range []struct {
		address string
		tokens  string
		allowed bool
	}{
		{"127.0.0.1:8090", "", true},
		{"[::1]:8090", "", true},
		{"localhost:8090", "", true},
		{":8090", "", false},
		{"0.0.0.0:8090", "", false},
		{"[::]:8090", "", false},
		{"10.0.0.1:8090", "", false},
		{"localhost.example.com:8090", "", false},
		{":8090", tokens, true},
	} {
		if _, err := access.New(test.address, access.Settings{Tokens: test.tokens}, slog.New(slog.DiscardHandler)); (err == nil) != test.allowed {
			t.Errorf("%s with tokens %q: %v", test.address, test.tokens, err)
		}
	}
}

func TestOnlyTokensOfTheFileAreAllowed(t *testing.T) {
	tokens := filepath.Join(t.TempDir(), "tokens")
	if err := os.WriteFile(tokens, []byte("\ufeff one \r\n# shop\r\ntwo\n\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	guard, err := access.New("127.0.0.1:0", access.Settings{Tokens: tokens}, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	for field, want := range map[string]bool{"Bearer one": true, "bearer two": true, "Bearer ": false, "Bearer # shop": false, "Basic one": false, "one": false, "": false} {
		if got := guard.Allows([]byte(field), nil); got != want {
			t.Errorf("%q: %v", field, got)
		}
	}
}

func TestTheLastTokenCanBeRemoved(t *testing.T) {
	tokens := filepath.Join(t.TempDir(), "tokens")
	synctest.Test(t, func(t *testing.T) {
		write := func(content string) {
			if err := os.WriteFile(tokens, []byte(content), 0o600); err != nil {
				t.Fatal(err)
			}
			time.Sleep(time.Minute)
			if err := os.Chtimes(tokens, time.Now(), time.Now()); err != nil {
				t.Fatal(err)
			}
		}
		write("one\n")
		guard, err := access.New("127.0.0.1:0", access.Settings{Tokens: tokens}, slog.New(slog.DiscardHandler))
		if err != nil {
			t.Fatal(err)
		}
		for _, content := range []string{"", "one\n"} {
			write(content)
			if got := guard.Allows([]byte("Bearer one"), nil); got != (content != "") {
				t.Errorf("with the tokens %q, the client is allowed: %t", content, got)
			}
		}
	})
}
