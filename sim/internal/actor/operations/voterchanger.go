package operations

import (
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/sim/internal/actor"
)

// voterRetryEvery is the interval between the attempts of a VoterChanger.
const voterRetryEvery = 50 * time.Millisecond

// voterRetryMax is how long a request of a VoterChanger may keep failing.
const voterRetryMax = 8 * time.Second

// VoterChanger removes and adds voters (KIP-853), and checks each response against its own list of voters. No
// other client may change the voters, and no fault may be in effect unless a method requires it.
type VoterChanger struct {
	*quorumClient
	at          int // the cursor of the controller that responded last
	directories map[int32][16]byte
	voters      map[int32]bool
}

// NewVoterChanger returns a VoterChanger for a quorum in which all controllers are voters.
func NewVoterChanger(env *actor.Env, controllers []Controller) *VoterChanger {
	v := &VoterChanger{quorumClient: newQuorumClient(env, MetadataReader{Controllers: controllers, Timeout: 3 * time.Second}), directories: map[int32][16]byte{}, voters: map[int32]bool{}}
	for _, c := range controllers {
		v.voters[c.Node] = true
	}
	v.checkVoters()
	return v
}

// Close closes the connections.
func (v *VoterChanger) Close() { v.close() }

// retry sends a request to one controller after the other, until done accepts the response.
func (v *VoterChanger) retry(req kmsg.Request, done func(kmsg.Response) bool) {
	until := v.env.Clock.Mono().Add(voterRetryMax)
	for !v.env.Stopping() && !done(v.ask(v.cursors[v.at], req)) && v.env.Clock.Sleep(voterRetryEvery, v.env.Stop) {
		if v.at = (v.at + 1) % len(v.cursors); v.env.Clock.Mono() > until {
			v.require(false, "%s keeps failing", kmsg.NameForKey(req.Key()))
			return
		}
	}
}

// checkVoters waits until the active controller describes the expected voters.
func (v *VoterChanger) checkVoters() {
	v.retry(DescribeQuorumRequest(), func(response kmsg.Response) bool {
		resp, _ := response.(*kmsg.DescribeQuorumResponse)
		if resp == nil || resp.ErrorCode != 0 || resp.Topics[0].Partitions[0].ErrorCode != 0 {
			return false
		}
		voters := resp.Topics[0].Partitions[0].CurrentVoters
		same := len(voters) == len(v.voters)
		for _, voter := range voters {
			same, v.directories[voter.ReplicaID] = same && v.voters[voter.ReplicaID], voter.ReplicaDirectoryID
		}
		return same
	})
}

// change retries a voter change until it has the expected result. After an attempt without a definite
// result, the change may also be reported as already made.
func (v *VoterChanger) change(req kmsg.Request, want, repeated kafka.ErrorCode) {
	uncertain := false
	v.retry(req, func(response kmsg.Response) bool {
		code := kafka.ErrNotController
		switch resp := response.(type) {
		case *kmsg.AddRaftVoterResponse:
			code = kafka.ErrorCode(resp.ErrorCode)
		case *kmsg.RemoveRaftVoterResponse:
			code = kafka.ErrorCode(resp.ErrorCode)
		}
		if code != want && (code == kafka.ErrNotController || code == kafka.ErrRequestTimedOut) {
			uncertain = true
			return false
		}
		v.require(code == want || uncertain && code == repeated, "%s %+v has the result %s instead of %s", kmsg.NameForKey(req.Key()), req, code.Name(), want.Name())
		return true
	})
	v.checkVoters()
}

func (v *VoterChanger) removal(node int32) *kmsg.RemoveRaftVoterRequest {
	return &kmsg.RemoveRaftVoterRequest{VoterID: node, VoterDirectoryID: v.directories[node]}
}

func (v *VoterChanger) addition(node int32) *kmsg.AddRaftVoterRequest {
	return &kmsg.AddRaftVoterRequest{Version: addVoterVersion, VoterID: node, VoterDirectoryID: v.directories[node], TimeoutMillis: actor.Pick[int32](v.env.Rand, 0, 2000)}
}

// Remove removes a voter, which must fail for the last one.
func (v *VoterChanger) Remove(node int32) {
	if len(v.voters) == 1 {
		v.change(v.removal(node), kafka.ErrInvalidRequest, kafka.ErrInvalidRequest)
		return
	}
	delete(v.voters, node)
	v.change(v.removal(node), kafka.ErrNone, kafka.ErrVoterNotFound)
}

// RemoveNeeded tries to remove a voter without which the reachable voters have no majority.
func (v *VoterChanger) RemoveNeeded(node int32) {
	v.change(v.removal(node), kafka.ErrRequestTimedOut, kafka.ErrRequestTimedOut)
}

// Add adds a voter, which must fail if the node is one.
func (v *VoterChanger) Add(node int32) {
	want := kafka.ErrNone
	if v.voters[node] {
		want = kafka.ErrDuplicateVoter
	}
	v.voters[node] = true
	v.change(v.addition(node), want, kafka.ErrDuplicateVoter)
}

// Misuse sends a request about a node that must be rejected and must change nothing.
func (v *VoterChanger) Misuse(node int32) {
	add, remove := v.addition(node), v.removal(node)
	req, want := kmsg.Request(add), kafka.ErrInvalidRequest
	switch add.TimeoutMillis = 200; v.env.Rand.IntN(6) {
	case 0:
		add.ClusterID, remove.ClusterID = new("other"), new("other")
		req, want = actor.Pick(v.env.Rand, req, kmsg.Request(remove)), kafka.ErrInconsistentClusterID
	case 1:
		add.VoterID = actor.Pick[int32](v.env.Rand, -1, 99) // no such controller has an address
	case 2:
		add.VoterDirectoryID = [16]byte{}
	case 3:
		remove.VoterDirectoryID = [16]byte{2}
		req, want = remove, kafka.ErrVoterNotFound
	default: // no controller with this directory ever catches up
		if add.VoterDirectoryID, want = [16]byte{1}, kafka.ErrRequestTimedOut; v.voters[node] {
			want = kafka.ErrDuplicateVoter
		}
	}
	v.change(req, want, want)
}
