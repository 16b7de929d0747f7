package mirrorinfo

import (
	"strings"
	"testing"

	"github.com/moldau/moldau/clock"
)

// Each round has the value in the source, and "=" if the target had it, ">" if it was copied, or "!" if the copy failed.
func TestReverts(t *testing.T) {
	for rounds, want := range map[string]string{
		"a> a= a> a>": "..RR",
		"a= b> b= a>": "....", // the source changes
		"a= b> b> b=": "....", // a broker has outdated metadata
		"a= b> a> a=": "....",
		"a= a! a> a=": "..R.",
		"a! a! a> a=": "....",
	} {
		var r Reverts[byte]
		var now clock.Mono
		got := ""
		for round := range strings.FieldsSeq(rounds) {
			var differed, copied []string
			if round[1] != '=' {
				differed = []string{"p"}
			}
			if round[1] == '>' {
				copied = differed
			}
			r.StartRound()
			if r.Note(now, "t", map[string]byte{"p": round[0]}, differed, copied) == "" {
				got += "."
			} else {
				got += "R"
			}
		}
		shown, expired := r.Recent(now), r.Recent(now.Add(2*revertShown))
		if got != want || (len(shown) == 1) != strings.Contains(want, "R") || len(expired) > 0 {
			t.Errorf("%s: got %s, want %s; the report has %q, and later %q", rounds, got, want, shown, expired)
		}
	}
}

func TestSlowRoundsTrustACopy(t *testing.T) {
	r, names := Reverts[int]{Slow: true}, []string{"p"}
	for round, want := range []bool{false, true} {
		r.StartRound()
		if got := r.Note(0, "t", map[string]int{"p": 1}, names, names); (got != "") != want {
			t.Errorf("round %d: got %q", round, got)
		}
	}
}
