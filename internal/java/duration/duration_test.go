package duration

import (
	"errors"
	"math"
	"testing"
	"time"

	"github.com/moldau/moldau/internal/testkit/jvm"
)

func TestMatchesJava(t *testing.T) {
	r := jvm.NewRandom(t)
	part := func(units string) string {
		if r.IntN(3) == 0 {
			return ""
		}
		return r.Word("   - +") + r.Word("0 1 7 0030 99999 1.5 0,25 3. 1.000000001 1.0000000001 .5 1e3 200000000000") + r.Word(units)
	}
	var calls []jvm.Call
	for range 5000 {
		text := r.Word("  - +") + r.Word("P P p ") + part("D d D Y") + r.Word("T T t ") + part("H h") + part("M m H") + part("S s ſ")
		calls = append(calls, jvm.Call{"duration", text})
	}
	jvm.Compare(t, calls, func(c jvm.Call) string {
		d, err := Parse(c[1])
		return jvm.Result(int64(d), err)
	})
}

func TestLongDurationsKeepTheirSign(t *testing.T) {
	for text, want := range map[string]time.Duration{"P999999999D": math.MaxInt64, "-P999999999D": -math.MaxInt64} {
		got, err := Parse(text)
		if got != want || !errors.Is(err, ErrRange) {
			t.Errorf("%s: got %v, %v", text, got, err)
		}
	}
}

func FuzzParse(f *testing.F) {
	f.Add("1DT-2H3M4,5S")
	f.Fuzz(func(t *testing.T, text string) {
		d, err := Parse("P" + text)
		negated, negatedErr := Parse("-P" + text)
		if err == nil && negatedErr == nil && negated != -d {
			t.Errorf("P%s is %v, but its negation is %v", text, d, negated)
		}
		if errors.Is(err, ErrSyntax) != errors.Is(negatedErr, ErrSyntax) {
			t.Errorf("P%s gives %v, but its negation gives %v", text, err, negatedErr)
		}
	})
}
