package health

import (
	"slices"

	"github.com/moldau/moldau/internal/protocol/healthapi"
)

func maskChecks() []check {
	return []check{{
		id: "mask-unmatched", severity: Broken, manual: "run-the-console.md#mask-sensitive-fields",
		when: "A mask of the console matches no topic, no field of its topics' schemas, " +
			"or no field of their recent records.",
		remedy: "Correct or remove the mask in moldau.console.masks, and restart the console. Then check again.",
		run:    masksUnmatched,
	}}
}

func masksUnmatched(e *evaluation) {
	for _, s := range e.services {
		for _, mask := range s.Masks {
			cause := ""
			switch {
			case s.Down():
			case mask.State == healthapi.MaskNoTopic:
				cause = "matches no topic, so it hides nothing"
			case mask.State == healthapi.MaskNoField:
				cause = "names a field that no schema of its topics has, so the console hides the whole key or value"
			case slices.Contains(e.UnmatchedMasks, mask.Text):
				cause = "matches nothing in the recent records of its topics, so it probably hides nothing"
			}
			if cause != "" {
				e.add(s.Kind, e.command("doctor"), "The console's mask %q %s.", mask.Text, cause)
			}
		}
	}
}
