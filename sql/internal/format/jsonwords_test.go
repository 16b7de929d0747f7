package format

import (
	"math"
	"math/rand/v2"
	"strconv"
	"testing"
)

func TestAppendInteger(t *testing.T) {
	numbers := []int64{math.MinInt64, -1, math.MaxInt64}
	for i := range int64(1e4) { // each value of each half of eight digits
		numbers = append(numbers, i, i*1e4+i)
	}
	rng := rand.New(rand.NewPCG(1, 0))
	for digits := range 19 {
		power := int64(math.Pow10(digits))
		numbers = append(numbers, power-1, power, power+1, power+rng.Int64N(power))
	}
	for _, n := range numbers {
		got := appendInteger([]byte("x"), n)
		if string(got) != "x"+strconv.FormatInt(n, 10) {
			t.Fatalf("%d is written as %q", n, got)
		}
	}
}
