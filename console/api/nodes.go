package api

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/console/watch"
	"github.com/moldau/moldau/internal/client/admin"
)

func nodes(r *request) (any, error) {
	p := r.cluster.Watch.Glance(r.Context())
	if !r.seesCluster() {
		var err error
		p, err = visible(r, p)
		if err != nil {
			return nil, err
		}
	}
	result := map[string]any{"at": p.At, "nodes": p.Nodes, "controller": p.Controller, "clusterId": p.ClusterID, "stale": p.Stale}
	err := r.requireQuorum("The state of the quorum")
	if err != nil {
		result["quorumError"] = errorText(err) + "."
		return result, nil
	}
	r, cancel := r.optional()
	defer cancel()
	if keys, err := r.admin().EncryptionStatus(r.Context()); err == nil { // otherwise it is Kafka, or the user may not see it
		result["encryption"] = keys
	}
	if q, err := quorum(r); err == nil {
		result["quorum"] = q
	} else {
		result["quorumError"] = errorText(err)
	}
	var live []int32
	for _, n := range p.Nodes {
		if n.Down == "" {
			live = append(live, n.ID)
		}
	}
	result["versions"] = r.admin().Versions(r.Context(), live)
	return result, nil
}

type voter struct {
	ID      int32 `json:"id"`
	LogEnd  int64 `json:"logEnd"`
	Caught  int64 `json:"caught"` // when the replica was last caught up, in milliseconds since the Unix epoch; -1 if unknown
	Voter   bool  `json:"voter"`
	Leading bool  `json:"leading"`
	Lag     int64 `json:"lag"` // -1 if unknown
}

// quorum returns the state of the metadata quorum, as reported by the active controller.
func quorum(r *request) (any, error) {
	q, err := r.admin().DescribeQuorumAt(r.Context(), r.client)
	if err != nil {
		return nil, err
	}
	members := []voter{}
	for _, v := range q.Voters {
		members = append(members, voter{v.ReplicaID, v.LogEndOffset, v.LastCaughtUp, true, v.ReplicaID == q.LeaderID, v.Lag})
	}
	for _, v := range q.Observers {
		members = append(members, voter{ID: v.ReplicaID, LogEnd: v.LogEndOffset, Caught: v.LastCaughtUp, Lag: v.Lag})
	}
	return map[string]any{"members": members, "committed": q.HighWatermark, "epoch": q.LeaderEpoch}, nil
}

func (r *request) node() (int32, error) {
	id, err := strconv.ParseInt(r.PathValue("node"), 10, 32)
	if err != nil {
		return 0, badRequest(fmt.Sprintf("invalid broker ID %q", r.PathValue("node")))
	}
	return int32(id), nil
}

// nodePartitions returns one page of the partitions with a replica on a broker. Replicas that are out of
// sync come first.
func nodePartitions(r *request) (any, error) {
	id, err := r.node()
	if err != nil {
		return nil, err
	}
	p, err := visible(r, r.cluster.Watch.Await(r.Context()))
	if err != nil {
		return nil, err
	}
	type row struct {
		Topic string `json:"topic"`
		*watch.Partition
	}
	var lagging, others, internal []row
	want := strings.ToLower(r.URL.Query().Get("q"))
	for _, name := range slices.Sorted(maps.Keys(p.Topics)) {
		if !strings.Contains(strings.ToLower(name), want) {
			continue
		}
		t := p.Topics[name]
		for i := range t.Partitions {
			switch part := (row{name, &t.Partitions[i]}); {
			case !slices.Contains(part.Replicas, id):
			case part.Leader < 0 || !slices.Contains(part.ISR, id):
				lagging = append(lagging, part)
			case t.Internal:
				internal = append(internal, part)
			default:
				others = append(others, part)
			}
		}
	}
	rows := slices.Concat(lagging, others, internal)
	return map[string]any{"partitions": orEmpty(page(r, rows)), "total": len(rows)}, nil
}

func nodeSettings(r *request) (any, error) {
	id, err := r.node()
	if err != nil {
		return nil, err
	}
	return describeConfigs(r, kmsg.ConfigResourceTypeBroker, fmt.Sprint(id), kmsg.ConfigSourceDynamicBrokerConfig)
}

func changeNodeSettings(r *request) (any, error) {
	id, err := r.node()
	if err != nil {
		return nil, err
	}
	return changeSettings(r, admin.BrokerResource(id))
}

// elect runs a preferred leader election for all partitions.
func elect(r *request) (any, error) {
	elections, err := r.admin().ElectLeaders(r.Context(), nil, admin.ElectionOptions{})
	if err != nil && !admin.IsPartial(err) {
		return nil, err
	}
	elected, failed := 0, 0
	for _, e := range elections {
		if e.Elected {
			elected++
		} else if e.Error != "" {
			failed++
		}
	}
	r.about = plural(elected, "partition")
	return map[string]any{"elected": elected, "failed": failed}, nil
}
