package lang

import (
	"crypto/sha256"
	"fmt"
	"math"
	"math/rand/v2"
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
	jvm.Compare(t, calls, func(c jvm.Call) string {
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

// TestMatchesJava17 compares with the digest of the lines that Java 17 printed for the same numbers. It
// omits very large and very small numbers, for some of which Java 17 prints superfluous digits.
func TestMatchesJava17(t *testing.T) {
	const want = "b7b13af2ba6f88003d2227a03020ce897ca317ee8e5afafdacc2e0af1b0e6094"
	r := rand.New(rand.NewPCG(1, 0))
	var lines []byte
	for range 5000 {
		integer := fmt.Sprint(int64(r.Uint64()) >> r.IntN(20))
		fraction := fmt.Sprintf("%de-%d", r.IntN(1e9), r.IntN(14))
		for _, text := range []string{integer, fraction} {
			f, err := ParseDouble(text)
			if err != nil {
				t.Fatal(err)
			}
			lines = append(AppendDouble17(lines, f), '\n')
		}
	}
	if got := fmt.Sprintf("%x", sha256.Sum256(lines)); got != want {
		t.Errorf("the text has the digest %s, but that of Java 17 is %s", got, want)
	}
}
