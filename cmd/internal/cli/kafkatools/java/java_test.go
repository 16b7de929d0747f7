package java

import (
	"fmt"
	"testing"
	"time"
)

func TestOrder(t *testing.T) {
	// 17 shares a bucket with 1 until the thirteenth item doubles the table.
	ids := []int32{17, 2, 1, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12}
	for n, want := range map[int]string{3: "[17 1 2]", 13: "[1 2 3 4 5 6 7 8 9 10 11 12 17]"} {
		if got := fmt.Sprint(Ints(ids[:n])); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestParseDuration(t *testing.T) {
	for text, want := range map[string]time.Duration{"P1DT2H": 26 * time.Hour, "pt1m0,5s": 60500 * time.Millisecond, "-PT1M": -time.Minute, "P0DT0H30M0S": 30 * time.Minute} {
		if got, err := ParseDuration(text); got != want || err != nil {
			t.Errorf("%s: got %v, %v", text, got, err)
		}
	}
	for _, text := range []string{"", "P", "PT", "P1DT", "5m", "P1M", "P999999999D"} {
		if _, err := ParseDuration(text); err == nil {
			t.Errorf("%q is accepted", text)
		}
	}
}
