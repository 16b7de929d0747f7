package lang

import (
	"fmt"
	"math"
	"testing"

	"github.com/moldau/moldau/internal/testkit/jvm"
)

// TestStoredForms fixes the text that schemas and keys contain.
func TestStoredForms(t *testing.T) {
	for f, want := range map[float64]string{ // Double, AppendShortest and AppendDouble17
		0:            "0.0 0.0 0.0",
		9999999:      "9999999.0 9999999.0 9999999.0",
		1e7:          "1.0E7 1.0E7 1.0E7",
		-0.0001:      "-1.0E-4 -1.0E-4 -1.0E-4",
		2e23:         "2.0E23 2.0E23 2.0E23",
		5e-324:       "4.9E-324 5.0E-324 4.9E-324",
		1 << 60:      "1.152921504606847E18 1.152921504606847E18 1.15292150460684698E18",
		math.Inf(-1): "-Infinity -Infinity -Infinity",
	} {
		got := AppendDouble17(append(AppendShortest([]byte(Double(f)+" "), f, 64), ' '), f)
		if string(got) != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
	if got := string(AppendShortest(nil, 1e-100, 32)); got != "0.0E0" {
		t.Errorf("a float that underflows is %s", got)
	}
	if got := Hash("a\xff"); got != 31*'a'+0xfffd {
		t.Errorf("the hash of invalid UTF-8 is %d", got)
	}
}

func TestMatchesJava(t *testing.T) {
	r := jvm.NewRandom(t)
	var calls []jvm.Call
	for i := range 2100 {
		for _, f := range []any{
			math.Float64frombits(r.Uint64()), math.Float32frombits(r.Uint32()), math.Ldexp(1, i-1075),
			math.Float64frombits(uint64(i)), math.Float32frombits(uint32(i)), float64(r.IntN(1e9)) / math.Pow10(r.IntN(14)),
			fmt.Sprintf("%de%d", r.IntN(19)-9, i%660-330), r.Text("0011259..eE+-dfxp_ ", 6),
			r.Word(" + -") + r.Word("NaN Infinity Inf nan Infinityd 0x1.8p1 0x1f 0"),
		} {
			calls = append(calls, jvm.Call{"double", fmt.Sprint(f)}, jvm.Call{"float", fmt.Sprint(f)})
		}
		calls = append(calls, jvm.Call{"hash", r.Text("az-_0é年\uffff😀", 20)})
	}
	jvm.Compare(t, jvm.Current(), calls, func(c jvm.Call) string {
		f, err := ParseDouble(c[1])
		switch c[0] {
		case "double":
			return jvm.Result(Double(f), err)
		case "float":
			return jvm.Result(Float(float32(f)), err)
		}
		return fmt.Sprint(Hash(c[1]))
	})
}

// TestMatchesJava17 omits very large and very small numbers, for some of which Java 17 prints
// superfluous digits.
func TestMatchesJava17(t *testing.T) {
	r := jvm.NewRandom(t)
	var calls []jvm.Call
	for range 5000 {
		calls = append(calls, jvm.Call{"double", fmt.Sprint(int64(r.Uint64()) >> r.IntN(20))},
			jvm.Call{"double", fmt.Sprintf("%de-%d", r.IntN(1e9), r.IntN(14))})
	}
	jvm.Compare(t, jvm.Versions{Min: 17, Max: 18}, calls, func(c jvm.Call) string {
		f, err := ParseDouble(c[1])
		return jvm.Result(string(AppendDouble17(nil, f)), err)
	})
}
