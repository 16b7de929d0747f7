package api

import (
	"path"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/request/server"
	"github.com/moldau/moldau/broker/storage/seglog/logdir"
)

// alterReplicaLogDirs handles AlterReplicaLogDirs (key 34, KIP-113). It starts the moves and does
// not wait for them. DescribeLogDirs reports their progress. Naming the directory that a replica is
// in cancels its move.
func (h *Handler) alterReplicaLogDirs(_ *server.Request, r *kmsg.AlterReplicaLogDirsRequest) kmsg.Response {
	resp := kmsg.NewPtrAlterReplicaLogDirsResponse()
	img := h.cfg.Manager.Image()
	for _, dir := range r.Dirs {
		for _, t := range dir.Topics {
			out := kmsg.AlterReplicaLogDirsResponseTopic{Topic: t.Topic}
			for _, index := range t.Partitions {
				code := h.moveReplica(img, img.TopicByName(t.Topic), index, dir.Dir)
				out.Partitions = append(out.Partitions, kmsg.AlterReplicaLogDirsResponseTopicPartition{Partition: index, ErrorCode: int16(code)})
			}
			resp.Topics = append(resp.Topics, out)
		}
	}
	return resp
}

// moveReplica starts the move of one replica. The topic is nil if it does not exist.
func (h *Handler) moveReplica(img *metaimage.Image, topic *metaimage.Topic, index int32, dir string) kafka.ErrorCode {
	isRequested := func(configured string) bool {
		return path.Clean(h.cfg.Settings.WholePath(configured)) == path.Clean(dir)
	}
	i := slices.IndexFunc(h.cfg.Dirs, func(d *logdir.Dir) bool { return isRequested(d.Path()) })
	switch {
	case !slices.ContainsFunc(h.cfg.Settings.LogDirs, isRequested):
		return kafka.ErrLogDirNotFound
	case i < 0 || h.cfg.Dirs[i].Err() != nil:
		return kafka.ErrKafkaStorageError
	case topic == nil:
		return kafka.ErrUnknownTopicOrPartition
	}
	to, handle := h.cfg.Dirs[i], h.cfg.Manager.Find(kafka.TopicPartition{Topic: topic.ID, Partition: index})
	switch {
	case handle == nil: // clients retry, because a reassignment may be about to create the replica
		return kafka.ErrReplicaNotAvailable
	case handle.Dir().Err() != nil:
		return kafka.ErrKafkaStorageError
	case handle.Dir() != to && slices.Contains(h.cfg.Settings.Cordoned(h.cfg.Layers(img, "")), to.Path()):
		return kafka.ErrInvalidReplicaAssignment // KIP-1066
	}
	h.cfg.Manager.MoveReplica(handle, to)
	return kafka.ErrNone
}
