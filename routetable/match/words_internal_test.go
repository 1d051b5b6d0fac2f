package match

import (
	"strings"
	"testing"

	"pgregory.net/rapid"

	_ "github.com/meshgw/meshgw/test/fixedseed"
)

func TestTheUsualListsOfWordsAreRecognised(t *testing.T) {
	for pattern, want := range map[string]bool{
		`(?i).*(bot|spider).*`:                        true,
		`^.*(?:AhrefsBot|Amazonbot|Applebot).*$`:      true,
		`.*[Bb]ot.*|.*archive\.org.*|.*Chat-?GPT/..*`: true,
		`.*mobile.*`:                          true,
		`.*(bot|).*`:                          false,
		`.*(^curl|bot).*`:                     false,
		`.*\bbot.*`:                           false,
		`.*bot`:                               false,
		`(?-s).*bot.*`:                        false,
		`.*` + strings.Repeat("a", 65) + `.*`: false,
		`.*` + strings.Repeat("(ab|cd)", 30) + `.*`: false,
	} {
		if got := NewValue("a", "", pattern, false).words != nil; got != want {
			t.Errorf("%s: got %t, want %t", pattern, got, want)
		}
	}
}

func TestASearchForWordsAgreesWithTheRegularExpression(t *testing.T) {
	joined := func(least, most int, separator string, of *rapid.Generator[string]) *rapid.Generator[string] {
		return rapid.Map(rapid.SliceOfN(of, least, most), func(parts []string) string { return strings.Join(parts, separator) })
	}
	pieces := rapid.SampledFrom([]string{
		"a", "b", "ab", "K", "k", "s", "\u212a", "ſ", "é", ".", `\.`, "[ab]", "[^a]", "[Kk]", "b?", "(a|bb)", "(?-i:k)", "(?i:s)", strings.Repeat("ab", 8),
	})
	lists := joined(1, 12, "|", joined(1, 5, "", pieces))
	forms := rapid.SampledFrom([]string{".*(%).*", "(?i).*(?:%).*", "^.*?(%).*$", ".*%.*", ".*(%).*|.*kk.*", ".*(%)", ".*(%).*$|b"})
	values := joined(0, 10, "", rapid.SampledFrom([]string{"a", "b", "A", "B", "k", "K", "s", "S", ".", "\n", "x", "\u212a", "\xff", strings.Repeat("ab", 8)}))
	rapid.Check(t, func(t *rapid.T) {
		pattern := strings.Replace(forms.Draw(t, "form"), "%", lists.Draw(t, "list"), 1)
		v := NewValue("a", "", pattern, rapid.Bool().Draw(t, "ignore case"))
		for range 50 {
			value := []byte(values.Draw(t, "value"))
			if got, want := v.accepts(value), v.Regex.Match(value); got != want {
				t.Fatalf("%s on %q: got %t, want %t", v.Regex, value, got, want)
			}
		}
	})
}
