package explore

// group identifies the parts on which a step depends.
type group uint8

const (
	alone     group = iota // a broker
	learning               // a broker and its role in the metadata
	fencing                // the controller
	ruled                  // a broker and the controller
	asking                 // a follower and its leader
	holding                // a follower, its leader and the delayed messages
	delivered              // the delayed messages, and the sender and receiver of one
	taken                  // the messages and the controller
	operated               // the controller
	reported               // the controller
	groups
)

// touches lists the parts that the steps of each group may change.
var touches = [groups]uint8{
	alone: touchesBrokers, learning: touchesBrokers, fencing: touchesControl, ruled: touchesBrokers | touchesControl,
	asking: touchesBrokers, holding: touchesBrokers | touchesHeld, delivered: touchesBrokers | touchesHeld,
	taken: touchesControl | touchesHeld, operated: touchesControl, reported: touchesControl,
}

const (
	touchesBrokers = 1 << iota
	touchesControl
	touchesHeld
)

// needs lists the budgets that each kind of step spends.
var needs = [stepKinds]spent{
	stepAppend: of(spentAppends), stepLag: of(spentLags), stepDelete: of(spentDeletes), stepFence: of(spentFences),
	stepCrash: of(spentCrashes), stepRevert: of(spentCrashes), stepStop: of(spentCrashes), stepRecover: of(spentCrashes),
	stepRot: of(spentCrashes, spentRots), stepReplace: of(spentCrashes, spentReplaced),
	stepAlter: of(spentAlters), stepLoseResponse: of(spentAlters, spentHeld),
	stepHoldFetch: of(spentHeld), stepHoldResponse: of(spentHeld), stepHoldReport: of(spentHeld), stepHoldAlter: of(spentHeld),
	stepElect: of(spentOperator), stepElectUnclean: of(spentOperator), stepSetMinISR: of(spentOperator),
	stepReassign: of(spentOperator), stepAvoid: of(spentReported), stepDemote: of(spentReported),
	stepFailWrite: of(spentFailures), stepStream: of(spentHeld),
}

// of returns one unit of each given budget.
func of(places ...int) (s spent) {
	for _, at := range places {
		s = s.plus(at)
	}
	return s
}

// left returns the remaining budgets, each with a bias of 8.
func (w *World) left(s spent) spent { return w.budgets - s }

// covers reports whether every needed budget has a unit left.
func (left spent) covers(need spent) bool { return (left-need)&(need<<3) == need<<3 }

// steps calls visit for each step of a group that the world allows from s. Some steps may turn out
// to be impossible.
func (x *worker) steps(g group, s *state, i int, visit func(step)) {
	b := x.brokers.get(s.brokers[i])
	switch g {
	case alone:
		x.stepsAlone(i, b, visit)
	case learning:
		visit(makeStep(stepLearn, i, 0))
	case fencing:
		if x.controlInfos[s.control].fenced>>i&1 != 0 {
			visit(makeStep(stepUnfence, i, 0))
		} else {
			visit(makeStep(stepFence, i, 0))
		}
	case ruled:
		if !b.up {
			visit(makeStep(stepRestart, i, 0))
		} else if len(b.asked) > 0 {
			visit(makeStep(stepAlter, i, 0))
			visit(makeStep(stepLoseResponse, i, 0))
		}
	case asking:
		visit(makeStep(stepFetch, i, 0))
		if x.w.Reports {
			visit(makeStep(stepReport, i, 0))
		}
	case holding:
		if x.brokerInfos[s.brokers[i]].leader >= 0 {
			visit(makeStep(stepHoldFetch, i, 0))
			visit(makeStep(stepHoldResponse, i, 0))
			if x.w.Streams {
				visit(makeStep(stepStream, i, 0))
			}
			if x.w.Reports {
				visit(makeStep(stepHoldReport, i, 0))
			}
		}
		if len(b.asked) > 0 {
			visit(makeStep(stepHoldAlter, i, 0))
		}
	case operated:
		visit(makeStep(stepElect, 0, 0))
		if x.w.Unclean {
			visit(makeStep(stepElectUnclean, 0, 0))
		}
		if x.w.MoveTo != nil {
			visit(makeStep(stepReassign, 0, 0))
		}
		for _, n := range x.w.MinISRs {
			visit(makeStep(stepSetMinISR, 0, n))
		}
	case reported:
		x.stepsReported(x.controls.get(s.control), visit)
	}
}

// stepsAlone visits the steps that involve a single broker.
func (x *worker) stepsAlone(i int, b *broker, visit func(step)) {
	w, k := x.w, &b.disk
	if !b.up {
		if b.torn {
			visit(makeStep(stepRecover, i, 0))
		}
		if b.hint > 0 {
			visit(makeStep(stepForget, i, 0))
		}
		return
	}
	if b.status.Leader {
		visit(makeStep(stepAppend, i, 0))
		visit(makeStep(stepLag, i, 0))
		visit(makeStep(stepDelete, i, 0))
	}
	if k.synced < len(k.log) && !k.cutting || k.cutting && k.before != nil {
		visit(makeStep(stepSync, i, 0))
	}
	if len(k.unwritten) > 0 {
		visit(makeStep(stepWrite, i, 0))
		visit(makeStep(stepFailWrite, i, 0))
	}
	if k.cutting {
		visit(makeStep(stepCut, i, 0))
	}
	if k.startSynced < k.start {
		visit(makeStep(stepLogStart, i, 0))
	}
	for keep := k.synced; keep <= len(k.log); keep++ {
		visit(makeStep(stepCrash, i, 2*keep))
		if w.Torn && keep < len(k.log) {
			visit(makeStep(stepCrash, i, 2*keep+1))
		}
	}
	if k.before != nil {
		visit(makeStep(stepRevert, i, 0))
	}
	if w.Clean {
		visit(makeStep(stepStop, i, 0))
	}
	if k.synced > 0 {
		visit(makeStep(stepRot, i, 0))
	}
	visit(makeStep(stepReplace, i, 0))
}
