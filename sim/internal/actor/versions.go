package actor

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/linearizability/history"
)

// The minimum request versions that have the features that actors need.
const (
	AnyVersion          = 0
	ProduceLeast        = 3  // older versions use another batch format; brokers advertise but reject them
	ProduceZstd         = 7  // older versions reject zstd batches
	ProduceByID         = 13 // first version with topic IDs
	FetchLeast          = 4
	FetchSession        = 7
	FetchLeaderEpoch    = 9
	fetchZstd           = 10 // older versions are rejected for zstd topics
	FetchRack           = 11
	FetchByID           = 13
	ListCommitted       = 2
	ListMaxTimestamp    = 7
	listEarliestLocal   = 8
	ListLatestTiered    = 9
	MetadataNamesID     = 10 // responses include topic IDs
	MetadataByID        = 12
	CommitEpoch         = 6
	CommitStatic        = 7
	CommitByID          = 10
	OffsetFetchAll      = 2 // all partitions, without a list
	OffsetFetchEpoch    = 5
	OffsetFetchGroups   = 8 // several groups per request
	OffsetFetchByID     = 10
	OffsetFetchStable   = 7 // can wait for open transactions
	InitNames           = 3 // carries the producer's previous ID and epoch
	findOthers          = 1 // also finds transaction coordinators
	findCoordinators    = 4 // several groups per request
	CreateTopicDefaults = 4 // supports the default replication factor
	CreateTopicID       = 7 // the response includes the topic ID
	DeleteTopicByID     = 6
	LeaveMembers        = 3 // several members per request
	JoinSkips           = 9 // a returning static leader learns that it is the leader (KIP-814)
	StaticMember        = 3 // for SyncGroup, Heartbeat and LeaveGroup

	// From these versions on, each transaction has its own epoch, and partitions are added
	// implicitly (KIP-890). A client uses all of them or none.
	ProduceAdds = 12
	OffsetsAdd  = 5
	EndBumps    = 5
	AddMost     = 3 // for AddPartitionsToTxn; higher versions are for brokers only
	TxnMember   = 3 // for TxnOffsetCommit; identifies the member
)

// keyRange is the range of supported versions of a request.
type keyRange struct{ least, most int16 }

// versions holds the request versions that a client uses. The client draws one version per request
// type from those that its first broker supports, so a run exercises many versions.
type versions struct {
	supported map[int16]keyRange // by key; nil until known
	Drawn     map[int16]uint32   // by key
}

// SetVersion sets a request to this client's version, which is at least least.
func (c *Client) SetVersion(req kmsg.Request, least int16) {
	key := req.Key()
	drawn, there := c.Versions.Drawn[key]
	if !there {
		drawn = c.Env.Rand.Uint32()
		c.Versions.Drawn[key] = drawn
	}
	supported := c.Versions.supported[key]
	least = max(least, supported.least)
	most := max(least, min(supported.most, req.MaxVersion()))
	req.SetVersion(least + int16(drawn%uint32(most-least+1)))
}

// SetVersionBelow is like SetVersion, but the version is less than bound.
func (c *Client) SetVersionBelow(req kmsg.Request, least, bound int16) {
	c.SetVersion(req, least)
	req.SetVersion(min(req.GetVersion(), bound-1))
}

// learnVersions requests a broker's supported versions, as clients do first.
func (c *Client) learnVersions(l *Link) bool {
	req := kmsg.NewPtrApiVersionsRequest()
	req.Version, req.ClientSoftwareName, req.ClientSoftwareVersion = int16(c.Env.Rand.IntN(int(req.MaxVersion())+1)), "sim", "1"
	resp, ok := c.Unrecorded(l, req).(*kmsg.ApiVersionsResponse)
	if !ok {
		return false
	}
	if resp.ErrorCode != 0 || len(resp.ApiKeys) == 0 {
		c.Env.Recorder.Fail(c.Env.Name, "the ApiVersions response lists no requests")
		return false
	}
	c.Versions.supported = make(map[int16]keyRange, len(resp.ApiKeys))
	for _, k := range resp.ApiKeys {
		c.Versions.supported[k.ApiKey] = keyRange{k.MinVersion, k.MaxVersion}
	}
	return true
}

// Fenced returns the leader epoch to record in the history. It is Unknown if the Fetch version
// cannot carry it, because such a fetch may have reached a leader in another epoch.
func Fenced(version int16, epoch int32) int32 {
	if version < FetchLeaderEpoch {
		return history.Unknown
	}
	return epoch
}
