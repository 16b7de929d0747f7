package nexmark

import (
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
)

// WriteChanges prints the costs of an earlier binary next to the current ones. It returns an error if their numbers
// of rows differ. With several partitions, the rows themselves depend on how ties are broken.
func WriteChanges(w io.Writer, earlier, results []Result) (err error) {
	if len(earlier) == 0 {
		return nil
	}
	fmt.Fprintf(w, "\nCompared with the baseline\n%-5s %8s %8s %6s %12s %15s\n",
		"", "baseline", "moldau", "ratio", "with broker", "baseline/flink")
	var engines, totals, n float64
	for _, r := range results {
		i := slices.IndexFunc(earlier, func(e Result) bool { return e.Query == r.Query })
		if i < 0 {
			continue
		}
		was, now := earlier[i].Moldau, r.Moldau
		if was.Rows != now.Rows {
			err = errors.Join(err, fmt.Errorf("%s: the baseline has %d rows, not %d", r.Query, was.Rows, now.Rows))
		}
		fmt.Fprintf(w, "%-5s %8.1f %8.1f", r.Query, was.Engine, now.Engine)
		if min(was.Engine, now.Engine) >= measurable {
			engine, total := now.Engine/was.Engine, (now.Engine+now.Broker)/(was.Engine+was.Broker)
			fmt.Fprintf(w, " %6.2f %12.2f", engine, total)
			if r.Flink.Engine >= measurable {
				fmt.Fprintf(w, " %15.2f", was.Engine/r.Flink.Engine)
			}
			n++
			engines += math.Log(engine)
			totals += math.Log(total)
		}
		fmt.Fprintln(w)
	}
	if n > 0 {
		fmt.Fprintf(w, "geometric mean of %.0f ratios: %.2f, or %.2f including the broker\n",
			n, math.Exp(engines/n), math.Exp(totals/n))
	}
	return err
}
