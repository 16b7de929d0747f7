package cleaner

import (
	"github.com/moldau/moldau/broker/storage/seglog/logdir"
	"github.com/moldau/moldau/internal/base/invariant"
)

// This file checks the cleaner's choice of logs and its progress. Only the simulator runs the audits.

// auditedPass is the result of the latest pass over a whole log.
type auditedPass struct{ end, cuts, repairs int64 }

// auditPass checks that a pass had a reason, has stayed in the cleanable range, and has advanced. A pass
// that does not advance repeats indefinitely.
func (x *candidate) auditPass(r *logdir.CleanResult, now int64) {
	v, c, last := x.view, x.log.Config, &x.state.audited
	invariant.Expect(c.On, "cleaner: a log is compacted against its cleanup policy")
	if x.tail {
		return
	}
	from := x.plan.From
	invariant.Expect(from >= v.Start && (from >= last.end || last.cuts != v.Cuts || last.repairs != x.state.repairs), "cleaner: a pass starts below the first dirty offset")
	invariant.Expect(r.End > from || x.early && x.plan.Dirty == 0, "cleaner: a pass makes no progress")
	for i := 0; i < len(v.Segments) && r.End > from && v.Segments[i].Base < r.End; i++ {
		invariant.Expect(i < len(v.Segments)-1, "cleaner: a pass includes the active segment")
		invariant.Expect(v.Segments[i+1].Base <= from || c.LagMin == 0 || now-v.Segments[i].MaxTimestamp >= c.LagMin, "cleaner: a pass ignores min.compaction.lag.ms")
	}
	invariant.Expect(x.early || x.plan.Overdue > 0 || x.plan.Ratio() > c.DirtyRatio, "cleaner: a pass has no reason")
	*last = auditedPass{r.End, v.Cuts, x.state.repairs}
}
