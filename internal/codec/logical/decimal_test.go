package logical

import (
	"encoding/hex"
	"errors"
	"fmt"
	"math"
	"math/big"
	"strconv"
	"testing"

	"github.com/moldau/moldau/internal/testkit/jvm"
)

func TestDecimalMatchesJava(t *testing.T) {
	r := jvm.NewRandom(t)
	texts := []string{"", ".", "1.", ".5", "-.5", ".-5", "+1", "-0.00", "0e2", "1_0", "-128", "9223372036854775808"}
	for range 1500 {
		number := r.Word(" - +") + r.Text("001459", 22) + r.Word(" .") + r.Text("000459", 8) + r.Word("  e3 E-7 e+25 e-120")
		texts = append(texts, number, r.Text("0159.+-e", 4))
	}
	var calls []jvm.Call
	for _, text := range texts {
		calls = append(calls, jvm.Call{"plain", text}, jvm.Call{"unscaled", text},
			jvm.Call{"rescale", text, fmt.Sprint(r.IntN(12) - 3), r.Word("DOWN HALF_UP UNNECESSARY")})
	}
	jvm.Compare(t, calls, func(c jvm.Call) string {
		d, err := ParseDecimal(c[1])
		switch {
		case err != nil:
			return jvm.Rejected
		case c[0] == "plain":
			return d.Plain()
		case c[0] == "unscaled":
			return hex.EncodeToString(TwosComplement(d.Unscaled))
		}
		scale, _ := strconv.Atoi(c[2])
		rounded, dropped := d.Truncate(int32(scale))
		if c[3] == "HALF_UP" && dropped == AtLeastHalf {
			rounded.Unscaled.Add(rounded.Unscaled, big.NewInt(int64(d.Unscaled.Sign())))
		}
		if c[3] == "UNNECESSARY" {
			_, err = d.Rescale(int32(scale))
		}
		return jvm.Result(rounded.Plain(), err)
	})
}

func TestExtremeScales(t *testing.T) {
	tiny := Decimal{big.NewInt(7), math.MaxInt32}
	if d, dropped := tiny.Truncate(0); d.Plain() != "0" || dropped != BelowHalf {
		t.Errorf("got %v, %v", d, dropped)
	}
	if _, err := (Decimal{big.NewInt(7), math.MinInt32}).Rescale(0); !errors.Is(err, errLong) {
		t.Errorf("got %v", err)
	}
}
