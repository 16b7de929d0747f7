package main

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/moldau/moldau/sim/internal/scenario"
)

// outagesMin is the minimum number of outages for a meaningful p99.
const outagesMin = 100

// resumed returns one line for each p99 bound on append outages that scenarios guarantee. Each line
// combines all scenarios with that bound. late is true if a bound is exceeded over at least
// outagesMin outages.
func (t *tally) resumed() (lines []string, late bool) {
	names, outages := map[time.Duration][]string{}, map[time.Duration][]time.Duration{}
	for _, s := range scenario.All() {
		if of := t.outages[s.Name]; s.Resumes > 0 && len(of) > 0 {
			names[s.Resumes] = append(names[s.Resumes], s.Name)
			outages[s.Resumes] = append(outages[s.Resumes], of...)
		}
	}
	for _, limit := range slices.Sorted(maps.Keys(outages)) {
		of := slices.Sorted(slices.Values(outages[limit]))
		if len(of) < outagesMin {
			continue
		}
		p99, verdict := quantile(of, 0.99), "in time"
		if p99 > limit {
			late, verdict = true, "LATE"
		}
		lines = append(lines, fmt.Sprintf("%s: appends resumed after %s at p99 of %d outages; the limit is %s for %s",
			verdict, p99.Round(time.Millisecond), len(of), limit, strings.Join(names[limit], ", ")))
	}
	return lines, late
}

// quantile returns the q-quantile of sorted durations.
func quantile(of []time.Duration, q float64) time.Duration {
	return of[min(len(of)-1, int(q*float64(len(of))))]
}
