package llmusage

import (
	"math/rand/v2"
	"strings"
	"testing"
)

func TestShortcutsDoNotChangeTheEstimate(t *testing.T) {
	parts := []string{"word ", "aZ9+", `\`, `\\`, `\/`, `\n`, `\u4e2d`, `\u`, `"`, "é", "\t", "/"}
	random := rand.New(rand.NewPCG(1, 2))
	for round := range 300 {
		var body []byte
		for range 12 {
			body = append(body, strings.Repeat(parts[random.IntN(len(parts))], 1<<random.IntN(13))...)
		}
		if round%4 == 0 {
			body[random.IntN(len(body))] = byte(random.IntN('\t'))
		}
		want := Prompt{scanned: int64(len(body))}
		want.scanBytes(body)
		var got Prompt
		for rest := body; len(rest) > 0; {
			size := min(len(rest), 1+random.IntN(1<<random.IntN(16)))
			got.Scan(rest[:size])
			rest = rest[size:]
		}
		if got.run != want.run || got.Tokens(-1) != want.Tokens(-1) {
			t.Fatalf("round %d: got %+v, want %+v", round, got, want)
		}
	}
}
