package operations

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"
)

const alterReplicaLogDirsVersion = 2

// MoveToDir asks a node to move its replica of a partition to a log directory.
func (o *Operator) MoveToDir(node int32, topic string, partition int32, dir string) error {
	if len(o.client.Brokers) == 0 || o.client.Stale {
		o.client.Refresh(nil)
	}
	l := o.client.Link(node)
	if l == nil || l.Node != node {
		return errNoResponse
	}
	call := o.client.Record(l, &kmsg.AlterReplicaLogDirsRequest{Version: alterReplicaLogDirsVersion, Dirs: []kmsg.AlterReplicaLogDirsRequestDir{
		{Dir: dir, Topics: []kmsg.AlterReplicaLogDirsRequestDirTopic{{Topic: topic, Partitions: []int32{partition}}}},
	}})
	if call.Err != nil {
		return call.Err
	}
	code := call.Resp.(*kmsg.AlterReplicaLogDirsResponse).Topics[0].Partitions[0].ErrorCode
	return codeError(fmt.Sprintf("move %s/%d to %s", topic, partition, dir), code, nil)
}
