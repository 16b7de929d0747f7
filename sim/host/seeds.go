package main

import (
	"fmt"
	"strconv"
	"strings"
)

// seedsMax is the maximum number of seeds.
const seedsMax = 10_000_000

// parseSeeds parses "7", "1-500" and comma-separated lists of both forms.
func parseSeeds(text string) (seeds []uint64, err error) {
	for _, part := range strings.Split(text, ",") {
		first, last, isRange := strings.Cut(part, "-")
		a, err := strconv.ParseUint(first, 10, 64)
		b := a
		if err == nil && isRange {
			b, err = strconv.ParseUint(last, 10, 64)
		}
		if err != nil {
			return nil, fmt.Errorf("seed %q: must be a decimal number below 2^64, a range such as 1-500, or a list of those", part)
		}
		if b < a || b-a >= uint64(seedsMax-len(seeds)) {
			return nil, fmt.Errorf("seeds %q: the range is descending or has more than %d seeds", part, seedsMax)
		}
		seeds = append(seeds, seedsFrom(a, int(b-a)+1)...)
	}
	return seeds, nil
}

// seedsFrom returns n consecutive seeds.
func seedsFrom(first uint64, n int) (seeds []uint64) {
	for i := range uint64(n) {
		seeds = append(seeds, first+i)
	}
	return seeds
}

// formatSeeds formats ascending seeds as ranges.
func formatSeeds(seeds []uint64) string {
	var b strings.Builder
	for i := 0; i < len(seeds); {
		j := i
		for j+1 < len(seeds) && seeds[j+1] == seeds[j]+1 {
			j++
		}
		if b.Len() > 0 {
			b.WriteByte(',')
		}
		fmt.Fprint(&b, seeds[i])
		if j > i {
			fmt.Fprintf(&b, "-%d", seeds[j])
		}
		i = j + 1
	}
	return b.String()
}
