package linearizability_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/cockroachdb/datadriven"

	"github.com/moldau/moldau/linearizability"
)

// TestGoldens checks hand-written histories. Each file covers one checker.
//
//	check [only=<checker>] [window=<n>] [stale]   the report on the script below
//
// A comment describes each case. The argument "as=<anomaly>" or "as=ok" states the expected result
// independently of the golden output, so that -rewrite cannot change it unnoticed.
func TestGoldens(t *testing.T) {
	datadriven.Walk(t, "testdata/goldens", func(t *testing.T, path string) {
		datadriven.RunTest(t, path, func(t *testing.T, d *datadriven.TestData) string {
			options, as := linearizability.Options{}, ""
			for _, arg := range d.CmdArgs {
				switch arg.Key {
				case "only":
					options.Only = arg.Vals
				case "window":
					fmt.Sscan(arg.Vals[0], &options.WindowOps)
				case "stale":
					options.StaleConfigs = true
				case "as":
					as = arg.Vals[0]
				default:
					d.Fatalf(t, "unknown argument %q", arg.Key)
				}
			}
			report := linearizability.Check(parseScript(t, d.Input), options)
			kinds := anomalies(report)
			if as == "ok" && len(kinds) > 0 || as != "ok" && !slices.Contains(kinds, as) {
				d.Fatalf(t, "got %q, want %q\n%s", kinds, as, report.String())
			}
			return report.String()
		})
	})
}

// anomalies returns the distinct anomalies in a report, including "broken".
func anomalies(report linearizability.Report) (kinds []string) {
	for _, v := range report.Verdicts {
		kind := v.Anomaly
		if v.Status == linearizability.StatusBroken {
			kind = "broken"
		}
		if !slices.Contains(kinds, kind) {
			kinds = append(kinds, kind)
		}
	}
	return kinds
}

// allAnomalies lists the anomalies that the package can report.
const allAnomalies = `
	above-high-watermark above-last-stable altered below-log-start beyond-end committed-lost disorder divergence failed-write gap
	high-watermark-back inconsistent latest-back lost misplaced order phantom read-before-write read-then-lost torn epoch-falls
	two-offsets unreadable broken
	log-not-linearizable not-linearizable partitions-lost partitions-unasked topic-back topic-lost unwritten
	G1a G1c duplicate inconsistent-offsets int-nonmonotonic-poll int-nonmonotonic-send int-poll-skip lost-write
	nonmonotonic-poll nonmonotonic-send poll-skip precommitted-read unseen
	altered-sequence duplicate-answer epoch-back epoch-order forgotten id-in-log id-reused ids-back sequence-accepted-twice sequence-gap sequence-reused
	generation-back not-converged stale-commit stale-coordinator stale-offset stranger-commit two-owners uncommitted-offset
	deleted-early deleted-read log-start-back log-start-fell not-deleted
	epoch-above epoch-end-beyond epoch-end-long epoch-end-short epoch-missed newest-missed session-differs session-omitted
	session-stranger tiered time-beyond time-missed time-not-first time-wrong
	cut-committed elected-damaged elected-doubtful elected-outside eligible-dropped eligible-kept leader-epoch-back leader-lacks not-durable strange-member two-leaders
	share-invented share-lost share-out-of-order share-redelivered share-two-holders
	commit-undone effect-never effect-twice fenced-for-nothing skipped-read torn-transaction
	corrupt deposed images-differ late left-behind metadata-replaced no-progress not-in-sync outlived replica-differs replica-lacks stuck two-entries two-epochs two-offices thrown-out unavailable unserved ok`

// TestEveryAnomalyIsPlanted keeps the goldens complete: every anomaly that the package can report
// must be the expected result of some case.
func TestEveryAnomalyIsPlanted(t *testing.T) {
	planted := map[string]bool{}
	datadriven.Walk(t, "testdata/goldens", func(t *testing.T, path string) {
		datadriven.RunTest(t, path, func(t *testing.T, d *datadriven.TestData) string {
			for _, arg := range d.CmdArgs {
				if arg.Key == "as" {
					planted[arg.Vals[0]] = true
				}
			}
			return d.Expected
		})
	})
	for _, anomaly := range strings.Fields(allAnomalies) {
		if !planted[anomaly] {
			t.Errorf("no golden case produces %q", anomaly)
		}
	}
}
