package ordered

import (
	"fmt"
	"io"
	"math"
	"text/tabwriter"

	"github.com/moldau/moldau/bench/stats"
	"github.com/moldau/moldau/bench/table"
)

// Targets for an ordered share group.
const (
	throughputMin = 0.7 // relative to an unordered group
	cpuMax        = 2.0 // relative to an unordered group, with distinct keys
	wireMax       = 2.0 // relative to the delivered values
)

// median returns the medians of the valid runs of a case, and whether there are any.
func median(results []Result, one Case) (m Result, ok bool) {
	var rates, cpu, wire, fetched []float64
	for _, r := range results {
		same := r.Library == one.Library && r.Order == one.Order && r.Load == one.Load.Topic
		if same && !r.TooBusy {
			rates, cpu, wire = append(rates, r.RecordsPerS), append(cpu, r.CPUMicros), append(wire, r.WireBytes)
			fetched = append(fetched, r.FetchRecords)
		}
	}
	m.RecordsPerS, m.CPUMicros, m.WireBytes = stats.Median(rates), stats.Median(cpu), stats.Median(wire)
	m.FetchRecords = stats.Median(fetched)
	return m, len(rates) > 0
}

// judge compares an ordered case with the same case without an order.
func judge(results []Result, one Case) []string {
	key, measured := median(results, one)
	plain := one
	plain.Order = None
	none, compared := median(results, plain)
	if one.Order != Key || !measured || !compared {
		return nil
	}
	verdict := func(what string, ratio float64, target string, limit float64, met bool) string {
		return fmt.Sprintf("%s, %s: %.2f times %s (target: %s %.1f): %s",
			one.Library, one.Load.Topic, ratio, what, target, limit, table.Met(met))
	}
	rate, cpu := key.RecordsPerS/none.RecordsPerS, key.CPUMicros/none.CPUMicros
	wire := math.Max(key.WireBytes, none.WireBytes) / recordBytes
	first := verdict("the unordered throughput", rate, "at least", throughputMin, rate >= throughputMin)
	if one.Load.Keys == 0 {
		first = verdict("the unordered CPU time", cpu, "at most", cpuMax, cpu <= cpuMax)
	}
	return []string{first, verdict("the delivered bytes on the wire", wire, "at most", wireMax, wire <= wireMax)}
}

// Print prints the medians and the verdicts.
func Print(w io.Writer, cases []Case, results []Result) error {
	var verdicts []string
	for _, one := range cases {
		verdicts = append(verdicts, judge(results, one)...)
	}
	return table.Judged(w, func(t *tabwriter.Writer) {
		fmt.Fprintln(t, "load\tlibrary\torder\trecords/s\tserver's CPU, µs per record\tbytes sent per record"+
			"\trecords per fetch")
		for _, one := range cases {
			fmt.Fprintf(t, "%s\t%s\t%s\t", one.Load.Topic, one.Library, one.Order)
			if m, ok := median(results, one); ok {
				fmt.Fprintf(t, "%.0f\t%.0f\t%.0f\t%.1f\n", m.RecordsPerS, m.CPUMicros, m.WireBytes, m.FetchRecords)
			} else {
				fmt.Fprintln(t, table.TooBusy)
			}
		}
	}, verdicts)
}
