package linearizability

import (
	"fmt"
	"slices"
	"time"

	"github.com/moldau/moldau/linearizability/history"
)

// Options selects the checkers and limits their searches. The zero value runs all checkers with the
// defaults.
type Options struct {
	Only []string // names from Checkers; empty means all

	// SearchMax is the real-time limit for each porcupine search. A search that takes longer yields
	// StatusBroken. The default is 10 s.
	SearchMax time.Duration
	// WindowOps is the number of operations after which a register's history is split, at the next
	// moment when no operation is open. The default is 100.
	WindowOps int
	// CrossCheckOpsMax is the maximum number of operations on a partition for which porcupine
	// repeats the log-order check. The default is 300.
	CrossCheckOpsMax int
	// StaleConfigs allows configs to be read from a broker that lags behind the controller. A value
	// that is read then only needs to have been written.
	StaleConfigs bool
}

const (
	searchMaxDefault        = 10 * time.Second
	windowOpsDefault        = 100
	crossCheckOpsMaxDefault = 300

	// sameKindMax is the maximum number of violations per checker and anomaly in a report.
	sameKindMax = 5
)

// checkers lists the checkers in report order.
var checkers = [...]struct {
	name string
	run  func(*run)
}{
	{"log-order", checkLogOrder},
	{"registers", checkRegisters},
	{"anomalies", checkAnomalies},
	{"idempotence", checkIdempotence},
	{"groups", checkGroups},
	{"tasks", checkTasks},
	{"retention", checkRetention},
	{"lookups", checkLookups},
	{"liveness", checkLiveness},
	{"quorum", checkQuorum},
	{"replication", checkReplication},
	{"transactions", checkTransactions},
	{"shares", checkShares},
	{"tiers", checkTiers},
	{"beliefs", checkBeliefs},
	{"causes", checkCauses},
	{"deadlines", checkDeadlines},
}

// Checkers returns the names that Options.Only accepts.
func Checkers() []string {
	names := make([]string, len(checkers))
	for i, c := range checkers {
		names[i] = c.name
	}
	return names
}

// Check checks a history. It neither retains nor modifies h. An invalid history or an unknown
// checker name yields StatusBroken.
func Check(h *history.History, o Options) Report {
	if o.SearchMax <= 0 {
		o.SearchMax = searchMaxDefault
	}
	if o.WindowOps <= 0 {
		o.WindowOps = windowOpsDefault
	}
	if o.CrossCheckOpsMax <= 0 {
		o.CrossCheckOpsMax = crossCheckOpsMaxDefault
	}
	for _, name := range o.Only {
		if !slices.Contains(Checkers(), name) {
			return brokenReport("unknown checker %q: must be one of %q", name, Checkers())
		}
	}
	if err := h.Validate(); err != nil {
		return brokenReport("%v", err)
	}
	index, err := newIndex(h)
	if err != nil {
		return brokenReport("%v", err)
	}
	var report Report
	for _, c := range checkers {
		if len(o.Only) == 0 || slices.Contains(o.Only, c.name) {
			c.run(&run{index: index, options: o, checker: c.name, report: &report, counts: map[string]int{}})
		}
	}
	for _, text := range index.missing() {
		report.Verdicts = append(report.Verdicts, Verdict{Status: StatusBroken, Checker: "history", Text: text})
	}
	slices.SortStableFunc(report.Verdicts, func(a, b Verdict) int { return rank(a) - rank(b) })
	return report
}

func rank(v Verdict) int {
	if v.Status == StatusViolation {
		return 0
	}
	return 1
}

func brokenReport(format string, args ...any) Report {
	return Report{Verdicts: []Verdict{{Status: StatusBroken, Checker: "history", Text: fmt.Sprintf(format, args...)}}}
}

// run is the state of one running checker.
type run struct {
	*index
	options Options
	checker string
	report  *Report
	counts  map[string]int // violations by anomaly
}

// violation reports a violation. The descriptions of ops, the operations involved, are appended to
// the text.
func (r *run) violation(anomaly string, ops []*history.Op, format string, args ...any) {
	r.violationWithVisualization(nil, anomaly, ops, format, args...)
}

func (r *run) violationWithVisualization(visualize []byte, anomaly string, ops []*history.Op, format string, args ...any) {
	r.counts[anomaly]++
	if r.counts[anomaly] > sameKindMax {
		r.report.Cut++
		return
	}
	v := Verdict{Status: StatusViolation, Checker: r.checker, Anomaly: anomaly, Text: fmt.Sprintf(format, args...), Picture: visualize}
	for _, op := range ops {
		if op != nil && !slices.Contains(v.Ops, op.ID) {
			v.Ops = append(v.Ops, op.ID)
			v.Text += "; " + r.describe(op)
		}
	}
	r.report.Verdicts = append(r.report.Verdicts, v)
}

func (r *run) broken(format string, args ...any) {
	r.counts["broken"]++
	if r.counts["broken"] > sameKindMax {
		return
	}
	r.report.Verdicts = append(r.report.Verdicts, Verdict{Status: StatusBroken, Checker: r.checker, Text: fmt.Sprintf(format, args...)})
}

func (r *run) note(format string, args ...any) {
	r.report.Notes = append(r.report.Notes, r.checker+": "+fmt.Sprintf(format, args...))
}
