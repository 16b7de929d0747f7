package admin

import (
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/client/balance/moves"
)

// LogDir describes a log directory of a broker.
type LogDir struct {
	Broker      int32        `json:"broker"`
	Path        string       `json:"path"`
	Offline     bool         `json:"offline"`
	Cordoned    bool         `json:"cordoned"`
	TotalBytes  int64        `json:"totalBytes"`  // -1 if unknown
	UsableBytes int64        `json:"usableBytes"` // -1 if unknown
	Replicas    []DirReplica `json:"replicas"`
}

// DirReplica is a replica in a log directory.
type DirReplica struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Bytes     int64  `json:"bytes"`
	Future    bool   `json:"future"` // the replica is being copied into this directory
}

// Key returns the replica's partition.
func (r DirReplica) Key() moves.Key { return moves.Key{Topic: r.Topic, Partition: r.Partition} }

// DescribeLogDirs returns the log directories of a broker with their replicas of
// the given partitions, or of all partitions if keys is nil.
func (c *Client) DescribeLogDirs(ctx context.Context, broker int32, keys []moves.Key) ([]LogDir, error) {
	ctx, cancel := context.WithTimeout(ctx, BrokerTimeout(c.timeout))
	defer cancel()
	req := kmsg.NewPtrDescribeLogDirsRequest()
	for _, key := range slices.SortedFunc(slices.Values(keys), moves.Key.Compare) {
		if n := len(req.Topics); n == 0 || req.Topics[n-1].Topic != key.Topic {
			req.Topics = append(req.Topics, kmsg.DescribeLogDirsRequestTopic{Topic: key.Topic})
		}
		t := &req.Topics[len(req.Topics)-1]
		t.Partitions = append(t.Partitions, key.Partition)
	}
	resp, err := req.RequestWith(ctx, c.broker(broker))
	if isUnknownBroker(err) {
		return nil, detailf(ErrBrokerOffline, "broker %d is not in service%s", broker, c.brokersInService(ctx))
	}
	if err == nil {
		err = codeError(resp.ErrorCode, nil)
	}
	if err != nil {
		return nil, fmt.Errorf("describe the log directories of broker %d: %w", broker, RequestError(err, ""))
	}
	dirs := []LogDir{}
	for _, d := range resp.Dirs {
		dir := LogDir{broker, d.Dir, d.ErrorCode != 0, d.IsCordoned, d.TotalBytes, d.UsableBytes, []DirReplica{}}
		for _, t := range d.Topics {
			for _, p := range t.Partitions {
				dir.Replicas = append(dir.Replicas, DirReplica{t.Topic, p.Partition, p.Size, p.IsFuture})
			}
		}
		dirs = append(dirs, dir)
	}
	return dirs, nil
}

// MoveReplicaDir asks a broker to move its replica of a partition to a log
// directory. Naming the replica's current directory cancels a move.
func (c *Client) MoveReplicaDir(ctx context.Context, broker int32, key moves.Key, dir string) error {
	ctx, cancel := context.WithTimeout(ctx, BrokerTimeout(c.timeout))
	defer cancel()
	req := kmsg.NewPtrAlterReplicaLogDirsRequest()
	req.Dirs = []kmsg.AlterReplicaLogDirsRequestDir{{Dir: dir, Topics: []kmsg.AlterReplicaLogDirsRequestDirTopic{{Topic: key.Topic, Partitions: []int32{key.Partition}}}}}
	resp, err := req.RequestWith(ctx, c.broker(broker))
	if err != nil {
		return changeError(err)
	}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			if err := codeError(p.ErrorCode, nil); err != nil {
				return err
			}
		}
	}
	return nil
}
