package shares

import (
	"fmt"
	"io"
	"math"
	"text/tabwriter"

	"github.com/moldau/moldau/bench/stats"
	"github.com/moldau/moldau/bench/table"
)

// Targets for Moldau at os, relative to Kafka in the same round.
const (
	throughputMin = 1.0
	cpuMax        = 0.6
)

// baselineThroughputMin is the target relative to an earlier Moldau.
const baselineThroughputMin = 0.9

func rate(r Result) float64 { return r.RecordsPerS }
func cpu(r Result) float64  { return r.ServerCPUS / float64(r.Records) * 1e6 }

// Print prints the medians and the verdicts.
func Print(w io.Writer, results []Result) error {
	of := func(system string, value func(Result) float64) (values []float64) { // by round; NaN for a discarded round
		for _, r := range results {
			if r.System == system && r.TooBusy {
				values = append(values, math.NaN())
			} else if r.System == system {
				values = append(values, value(r))
			}
		}
		return values
	}
	ratio := func(value func(Result) float64, other string) float64 {
		return stats.Median(stats.Ratios(of(MoldauOS, value), of(other, value)))
	}
	var verdicts []string
	if throughput, cost := ratio(rate, Kafka), ratio(cpu, Kafka); !math.IsNaN(throughput) {
		verdicts = []string{
			fmt.Sprintf("%.2f times Kafka's throughput (target: at least %.1f): %s", throughput, throughputMin, table.Met(throughput >= throughputMin)),
			fmt.Sprintf("%.2f times Kafka's CPU per record (target: at most %.1f): %s", cost, cpuMax, table.Met(cost <= cpuMax)),
		}
	}
	if throughput, cost := ratio(rate, Baseline), ratio(cpu, Baseline); !math.IsNaN(throughput) {
		verdicts = append(verdicts,
			fmt.Sprintf("%.2f times the baseline's throughput (target: at least %.1f): %s",
				throughput, baselineThroughputMin, table.Met(throughput >= baselineThroughputMin)),
			fmt.Sprintf("%.2f times the baseline's CPU per record (target: at most 1): %s", cost, table.Met(cost <= 1)))
	}
	return table.Judged(w, func(t *tabwriter.Writer) {
		fmt.Fprintln(t, "system\trecords/s\tserver's CPU, s per million records")
		for _, system := range []string{MoldauOS, Kafka, Baseline, MoldauSync} {
			switch rates := stats.Present(of(system, rate)); {
			case len(rates) > 0:
				fmt.Fprintf(t, "%s\t%.0f\t%.2f\n", system, stats.Median(rates), stats.Median(stats.Present(of(system, cpu))))
			case len(of(system, rate)) > 0:
				fmt.Fprintf(t, "%s\t%s\n", system, table.TooBusy)
			}
		}
	}, verdicts)
}
