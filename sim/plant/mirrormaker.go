package plant

import "time"

// mirrorMakers returns the bugs in the MirrorMaker 2 mode.
func mirrorMakers() []Plant {
	const dir = "mirror/internal/mm2/"
	by := []string{"liveness"}
	return []Plant{
		{
			Name: "maker-state-not-reread", Scenario: "mirrormaker", Conditions: "faults=none", Duration: 30 * time.Second, By: by,
			About: "a MirrorMaker starts without reading the positions that its predecessor has committed",
			Edits: []Edit{{dir + "journal.go", "journal.catchUp", "j.read[p] = max(j.read[p], starts[p])", "j.read[p] = max(barrier[p][0].Offset, starts[p])"}},
		},
		{
			Name: "maker-copies-aborted", Scenario: "mirrormaker", By: by,
			About: "a MirrorMaker copies the records of aborted transactions",
			Edits: []Edit{{dir + "batches/convert.go", "conversion.hides", "return attributes&transactional != 0 && v.aborted[producer]", "return false"}},
		},
		{
			Name: "maker-runs-ignore-gaps", Scenario: "mirrormaker", By: by,
			About: "offsets are translated as if the source had no gaps between two batches",
			Edits: []Edit{{dir + "state/state.go", "Extend", "runs[n].Source+runs[n].Count == r.Source &&", ""}},
		},
		{
			Name: "maker-skips-recreation", Scenario: "mirrormaker", By: by,
			About: "a MirrorMaker continues at its old offset in a recreated topic",
			Edits: []Edit{{dir + "state/start.go", "Decide", "loss = Recreated", `loss, f.Stored.Epoch = "", -1`}},
		},
	}
}
