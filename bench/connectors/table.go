package connectors

import (
	"fmt"
	"io"
	"math"

	"github.com/moldau/moldau/bench/stats"
	"github.com/moldau/moldau/bench/table"
)

func cpu(r Result) float64  { return r.CPUS / float64(r.Records) * 1e6 }
func rate(r Result) float64 { return float64(r.Records) / r.WallS }

// Print prints the medians of each job, and the median of its ratios within a round.
func Print(w io.Writer, results []Result) error {
	t := table.New(w)
	fmt.Fprintln(t, "job\tpeer\tMoldau, µs\tpeer, µs\tratio\tat most\tverdict\tMoldau, records/s\tpeer, records/s")
	for _, j := range jobs() {
		of := func(system string, value func(Result) float64) (values []float64) { // NaN for a discarded round
			for _, r := range results {
				switch {
				case r.Job != j.name || r.System != system:
				case r.TooBusy:
					values = append(values, math.NaN())
				default:
					values = append(values, value(r))
				}
			}
			return values
		}
		median := func(system string, value func(Result) float64) float64 {
			return stats.Median(stats.Present(of(system, value)))
		}
		switch ratio := stats.Median(stats.Ratios(of(Moldau, cpu), of(Peer, cpu))); {
		case !math.IsNaN(ratio):
			fmt.Fprintf(t, "%s\t%s\t%.2f\t%.2f\t%.2f\t%.1f\t%s\t%.0f\t%.0f\n", j.name, j.peer,
				median(Moldau, cpu), median(Peer, cpu), ratio, j.ratioMax, table.Met(ratio <= j.ratioMax),
				median(Moldau, rate), median(Peer, rate))
		case len(of(Peer, cpu)) > 0:
			fmt.Fprintf(t, "%s\t%s\t%s\n", j.name, j.peer, table.TooBusy)
		}
	}
	return t.Flush()
}
