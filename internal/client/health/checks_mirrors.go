package health

import (
	"cmp"
	"slices"
	"strings"

	"github.com/moldau/moldau/internal/client/mirroring/mirrorinfo"
)

func mirrorChecks() []check {
	return []check{
		{
			id: "mirror-down", severity: Broken, alerts: "MoldauMirrorDown", page: "mirrors", manual: "mirror-a-cluster.md",
			when:   "No instance of a mirror or a MirrorMaker flow runs, and its topics are not promoted.",
			remedy: "Start it again. If you have removed it, forget it with the command.",
			run:    mirrorsDown,
		},
		{
			id: "mirror-stopped", severity: Broken, alerts: "MoldauMirrorStopped MoldauMirrorMakerStopped", page: "mirrors", manual: "mirror-a-cluster.md#stopped-partitions",
			when:   "A partition cannot be copied without skipping records or mixing histories.",
			remedy: "Choose the action for the reason in the manual. The command lists the partitions.",
			run:    mirrorsIn(mirrorinfo.Stopped, "%s has stopped copying %s."),
		},
		{
			id: "mirror-retrying", severity: Warning, alerts: "MoldauMirrorMakerFailing", page: "mirrors", manual: "mirror-a-cluster.md",
			when:   "A mirror or a flow cannot reach a cluster.",
			remedy: "Restore the cluster or the link. Copying then resumes. The command lists the partitions.",
			run:    mirrorsIn(mirrorinfo.Retrying, "%s cannot copy %s and keeps retrying."),
		},
		{
			id: "mirror-behind", severity: Warning, alerts: "MoldauMirrorLag MoldauMirrorMakerLag", page: "mirrors", manual: "mirror-a-cluster.md",
			when:   "A mirror or a flow lags by more than five minutes.",
			remedy: "Check the link, or start another instance. The command lists the partitions.",
			run:    mirrorsBehind,
		},
		{
			id: "mirror-problem", severity: Warning, alerts: "MoldauMirrorProblems MoldauMirrorMakerFailing", page: "mirrors", manual: "mirror-a-cluster.md",
			when:   "Topics, configurations, offsets or ACLs cannot be copied.",
			remedy: "Fix the problems that the command lists.",
			run:    mirrorProblems,
		},
	}
}

const mirrorLagMs = 5 * 60 * 1000

// addMirror adds a finding. format receives a description of the mirror, and then args.
func (e *evaluation) addMirror(m mirrorinfo.Status, format string, args ...any) *Finding {
	name, manual := "Mirror "+m.Name, ""
	if isFlow(m) {
		name, manual = "MirrorMaker flow "+m.Name, "run-mirrormaker.md"
	}
	f := e.add(m.Name, e.command("mirror status --partitions"), format, append([]any{name}, args...)...)
	f.Manual = manual
	return f
}

func mirrorsDown(e *evaluation) {
	for _, m := range e.Mirrors {
		if len(m.Instances) == 0 && len(m.Topics) > 0 && m.State != mirrorinfo.Promoted {
			e.addMirror(m, "%s is not running, so its topics are not copied.").Command = e.command("doctor --forget " + quote(m.Name))
		}
	}
}

// mirrorsIn returns the check for the partitions of running mirrors that have a state.
func mirrorsIn(state mirrorinfo.State, format string) func(*evaluation) {
	return func(e *evaluation) {
		for _, m := range e.Mirrors {
			var topics []string
			var reason string
			for _, t := range m.Topics {
				if i := slices.IndexFunc(t.Partitions, func(p mirrorinfo.PartitionStatus) bool { return p.State == state }); i >= 0 {
					topics, reason = append(topics, t.Topic), cmp.Or(reason, t.Partitions[i].Reason)
				}
			}
			if len(topics) > 0 && len(m.Instances) > 0 {
				e.addMirror(m, format, Abbreviate(topics)).Detail = reason
			}
		}
	}
}

func mirrorsBehind(e *evaluation) {
	for _, m := range e.Mirrors {
		if len(m.Instances) > 0 && m.Ms > mirrorLagMs {
			e.addMirror(m, "%s is %s behind. A failover would lose the newer records.", Duration(m.Ms))
		}
	}
}

func mirrorProblems(e *evaluation) {
	for _, m := range e.Mirrors {
		if len(m.Problems) > 0 {
			e.addMirror(m, "%s reports %s.", Plural(len(m.Problems), "problem")).Detail = strings.Join(m.Problems, "; ")
		}
	}
}
