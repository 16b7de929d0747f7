package explore

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/internal/base/invariant"
)

// parseStep parses the format of step.String.
func parseStep(text string) (step, error) {
	words := strings.Fields(text)
	for k, kindName := range stepNames {
		if len(words) == 0 || words[0] != kindName {
			continue
		}
		kind, i, n := stepKind(k), 0, 0
		words = words[1:]
		switch kind {
		case stepElect, stepElectUnclean, stepReassign:
		case stepDeliver, stepSetMinISR:
			n = number(words, 0)
		default:
			if len(words) == 0 || len(words[0]) != 1 || words[0][0] < 'A' || words[0][0] >= 'A'+Brokers {
				return 0, fmt.Errorf("step %q: missing or invalid broker", text)
			}
			i = int(words[0][0] - 'A')
			if kind == stepCrash {
				n = 2 * number(words, 1)
				if len(words) == 3 && words[2] == "torn" {
					n++
				}
			}
		}
		if n < 0 {
			return 0, fmt.Errorf("step %q: a number is missing", text)
		}
		return makeStep(kind, i, n), nil
	}
	return 0, fmt.Errorf("step %q: no such step", text)
}

// number parses the n-th word as a number. It returns -1 if that fails.
func number(words []string, n int) int {
	if n >= len(words) {
		return -1
	}
	v, err := strconv.Atoi(words[n])
	if err != nil || v > 100 {
		return -1
	}
	return v
}

// script executes steps that are separated by semicolons or newlines. It returns the final state,
// the steps, and the first violation or impossible step.
func (x *worker) script(text string) (s state, steps []string, violation string) {
	s = x.initial()
	for _, line := range strings.FieldsFunc(text, func(r rune) bool { return r == ';' || r == '\n' }) {
		line = strings.TrimSpace(line)
		if line == "" {
			continue
		}
		by, err := parseStep(line)
		if err != nil {
			return s, steps, err.Error()
		}
		steps = append(steps, by.String())
		next, violation, ok := x.next(s, by)
		switch {
		case !ok:
			return s, steps, fmt.Sprintf("step %q is not possible", line)
		case violation != "":
			return next, steps, violation
		}
		s = next
	}
	return s, steps, ""
}

// trace formats the steps and their resulting states, one numbered line each.
func (x *worker) trace(steps []string) string {
	var out strings.Builder
	s := x.initial()
	fmt.Fprintf(&out, "    %-16s %s\n", "", x.describe(&s))
	for i, text := range steps {
		by, err := parseStep(text)
		invariant.Check(err == nil, "%v", err)
		next, violation, _ := x.next(s, by)
		fmt.Fprintf(&out, "%3d %-16s %s\n", i+1, text, x.describe(&next))
		if violation != "" {
			fmt.Fprintf(&out, "    %s\n", violation)
			break
		}
		s = next
	}
	return out.String()
}

// describe formats a state on one line.
func (x *worker) describe(s *state) string {
	var out strings.Builder
	for i := range Brokers {
		b := x.brokers.get(s.brokers[i])
		fmt.Fprintf(&out, "%s%s ", name(i), b.disk.String())
		switch {
		case !b.up:
			out.WriteString("down")
		case b.status.Leader:
			fmt.Fprintf(&out, "leads %d/%d", b.status.LeaderEpoch, b.status.PartitionEpoch)
		default:
			fmt.Fprintf(&out, "%d/%d", b.status.LeaderEpoch, b.status.PartitionEpoch)
		}
		if b.up {
			fmt.Fprintf(&out, " HW %d", b.status.HighWatermark)
		}
		for j := range b.asked {
			fmt.Fprintf(&out, " asks %s", proposalText(&b.asked[j]))
		}
		out.WriteString("  ")
	}
	p := x.controls.get(s.control).part
	fmt.Fprintf(&out, "| epochs %d/%d leader %s ISR %s", p.LeaderEpoch, p.PartitionEpoch, leaderName(p.Leader), members(p.ISR))
	if len(p.ELR) > 0 {
		fmt.Fprintf(&out, " ELR %s", members(p.ELR))
	}
	for _, d := range p.Doubtful {
		fmt.Fprintf(&out, " %s doubtful (%d,%d)", name(int(d.BrokerID)-1), d.LastEpoch, d.End)
	}
	if h := x.helds.get(s.held).messages; len(h) > 0 {
		out.WriteString(" | delayed:")
		for i := range h {
			fmt.Fprintf(&out, " (%s)", h[i].String())
		}
	}
	return out.String()
}

func leaderName(id int32) string {
	if id == metaimage.NoLeader {
		return "none"
	}
	return name(int(id) - 1)
}

func members(ids []int32) string {
	var names []string
	for _, id := range ids {
		names = append(names, name(int(id)-1))
	}
	return "{" + strings.Join(names, ",") + "}"
}
