package quorum

import (
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/cluster/peerhealth"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/protocol/healthapi"
)

// voterReportLifetime is how long the report of another voter is valid. Voters repeat it every ten seconds.
const voterReportLifetime = 30 * time.Second

// voterLinks is what a voter knows about the links between voters. Raft uses only the links of its leader,
// so a broken link between two standbys would show only after the leader has stopped. Voters that share
// their process with a broker do not probe, because the broker's heartbeats test the same links.
type voterLinks struct {
	reach     peerhealth.Reach
	addresses map[int32]string // of the last probe of each voter
	// untold lists the voters that have not received the current failures, which are in failed.
	untold  []int32
	failed  []int32
	reports map[int32]receivedReport
}

type receivedReport struct {
	unreachable []healthapi.Link
	at          clock.Mono
}

// voterProbed is the result of a probe.
type voterProbed struct {
	voter   int32
	address string
	err     error
}

func (voterProbed) isMessage() {}

// probeVoters starts the probes that are due. Each carries this voter's report.
func (l *loop) probeVoters(now clock.Mono) {
	if !l.cfg.Dedicated || l.cfg.Call == nil || l.stop != nil {
		return
	}
	v := &l.voterLinks
	voters := l.otherVoters()
	var ids, failed []int32
	for _, voter := range voters {
		ids = append(ids, voter.Node)
	}
	for _, f := range v.reach.Failures() {
		failed = append(failed, f.Broker)
	}
	if !slices.Equal(failed, v.failed) {
		v.failed = failed
		v.untold = slices.Clone(ids)
	}
	for _, id := range v.reach.Due(now, ids, peerhealth.Doubts{Suspects: v.untold, Survey: true}) {
		v.untold = slices.DeleteFunc(v.untold, func(other int32) bool { return other == id })
		voter := voters[slices.Index(ids, id)]
		req := peerhealth.NewSurvey()
		healthapi.VoterReports{l.cfg.Machine.NodeID: v.own(now)}.SetIn(&req.UnknownTags)
		l.helpers.Go(func() {
			_, address, err := l.call(voter, req)
			l.inbox.Offer(voterProbed{voter: id, address: address, err: err})
		})
	}
}

func (v *voterLinks) probed(now clock.Mono, p voterProbed) {
	v.addresses[p.voter] = p.address
	v.reach.Probed(now, p.voter, p.err)
}

// own returns this voter's report.
func (v *voterLinks) own(now clock.Mono) (r healthapi.VoterReport) {
	for _, f := range v.reach.Failures() {
		link := healthapi.Link{Node: f.Broker, Address: v.addresses[f.Broker], ForMs: now.Sub(f.Since).Milliseconds(), Error: fmt.Sprint(f.Err)}
		r.Unreachable = append(r.Unreachable, link)
	}
	return r
}

// noteVoterReport records the report in a probe.
func (l *loop) noteVoterReport(tags *kmsg.Tags) {
	received := healthapi.VoterReportsIn(tags)
	for _, voter := range l.otherVoters() {
		if r, sent := received[voter.Node]; sent {
			l.voterLinks.reports[voter.Node] = receivedReport{r.Unreachable, l.cfg.Clock.Mono()}
		}
	}
}

// voterReports returns the valid reports of all dedicated voters.
func (l *loop) voterReports() healthapi.VoterReports {
	now := l.cfg.Clock.Mono()
	all := healthapi.VoterReports{}
	for _, voter := range l.otherVoters() {
		r, received := l.voterLinks.reports[voter.Node]
		if age := now.Sub(r.at); received && age < voterReportLifetime {
			all[voter.Node] = healthapi.VoterReport{AgeMs: age.Milliseconds(), Unreachable: r.unreachable}
		}
	}
	if own := l.voterLinks.own(now); len(own.Unreachable) > 0 {
		all[l.cfg.Machine.NodeID] = own
	}
	return all
}
