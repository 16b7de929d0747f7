package cluster

import (
	"fmt"
	"time"

	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/client/balance"
	"github.com/moldau/moldau/internal/client/balance/moves"
	"github.com/moldau/moldau/internal/client/clikit"
)

// listedMax is the number of moves, and of unmet soft goals, that are listed without --all-moves.
const listedMax = 20

// rebalanceReport is the output of the rebalance command.
type rebalanceReport struct {
	balance.Summary
	Outage     *balance.Outage `json:"outage,omitempty"`
	QuorumLost bool            `json:"quorumLost,omitempty"` // the outage leaves the voters without a majority
	Result     *moves.Progress `json:"result,omitempty"`
}

func (r *rebalance) print(a *clikit.App, report rebalanceReport) error {
	if o := report.Outage; o != nil {
		a.Printlnf("without broker %s: %s under-replicated, %d below min.insync.replicas, %d offline\n",
			admin.JoinIDs(o.Brokers), clikit.Count(o.UnderReplicated, "partition"), o.BelowMinISR, o.Offline)
	}
	if report.QuorumLost {
		a.Printlnf("the metadata quorum loses its majority, so the cluster can neither elect leaders nor execute this plan\n")
	}
	if err := printLoads(a, report.Plan); err != nil {
		return err
	}
	if err := r.printMoves(a, report.Moves); err != nil {
		return err
	}
	a.Printlnf("")
	for i, u := range report.Unmet {
		if r.all || u.Goal.Hard() || i < listedMax {
			a.Printlnf("unmet goal %s: %s", u.Goal, clikit.Printable(u.Reason))
		}
	}
	if len(report.Moves) == 0 {
		a.Printlnf("nothing to move")
		return nil
	}
	expected := max((time.Duration(report.DurationMs) * time.Millisecond).Round(time.Second), time.Second)
	a.Printlnf("%s to copy (%s) and %s, about %v at %s/s per broker", clikit.Count(report.Copies, "replica"), clikit.FormatSize(report.Bytes),
		clikit.Count(report.LeaderChanges, "leader change"), expected, clikit.FormatSize(report.Rate))
	if !r.execute && len(r.whatIf) == 0 {
		a.Printlnf("add --execute to run the plan")
	}
	return nil
}

func printLoads(a *clikit.App, plan balance.Plan) error {
	rate := func(v float64) string { return clikit.FormatSize(int64(v)) + "/s" }
	cells := func(l balance.Load) []string {
		use := ""
		if l.CapacityBytes > 0 {
			use = fmt.Sprintf("%.0f%%", 100*l.DiskUse())
		}
		return []string{clikit.FormatSize(l.Bytes), use, rate(l.BytesIn), rate(l.BytesOut), clikit.Itoa(l.Replicas), clikit.Itoa(l.Leaders)}
	}
	var rows [][]string
	for i, l := range plan.Before {
		row, after := []string{clikit.Itoa(l.ID), l.Rack, brokerState(l.Broker)}, cells(plan.After[i])
		for column, before := range cells(l) {
			if before != after[column] {
				before += " -> " + after[column]
			}
			row = append(row, before)
		}
		rows = append(rows, row)
	}
	return a.Table([]string{"BROKER", "RACK", "STATE", "DATA", "DISK-USE", "NETWORK-IN", "NETWORK-OUT", "REPLICAS", "LEADERS"}, rows)
}

func brokerState(b balance.Broker) string {
	switch {
	case b.Offline:
		return "offline"
	case b.Impaired:
		return "impaired"
	case b.Cordoned:
		return "cordoned"
	case b.Demoted:
		return "maintenance"
	case b.Host == "":
		return "added"
	}
	return "in service"
}

func (r *rebalance) printMoves(a *clikit.App, list []balance.Move) error {
	var rows [][]string
	for _, m := range list {
		if r.all || len(rows) < listedMax {
			rows = append(rows, []string{m.Topic, clikit.Itoa(m.Partition), admin.JoinIDs(m.From), admin.JoinIDs(m.To), clikit.FormatSize(m.Bytes), string(m.Goal), m.Reason})
		}
	}
	if len(rows) == 0 {
		return nil
	}
	a.Printlnf("")
	err := a.Table([]string{"TOPIC", "PARTITION", "FROM", "TO", "COPY", "GOAL", "REASON"}, rows)
	if len(rows) < len(list) {
		a.Printlnf("and %d more; --all-moves lists them", len(list)-len(rows))
	}
	return err
}
