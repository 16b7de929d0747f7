package api

import (
	"cmp"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/shard"
	"github.com/moldau/moldau/broker/request/server"
	"github.com/moldau/moldau/broker/storage/seglog/logdir"
)

// describeLogDirs handles DescribeLogDirs (key 35, KIP-113), which lists the replicas in each log
// directory. v4 adds the size of the file system (KIP-827), and v5 adds whether the directory is
// cordoned (KIP-1066). A directory that has failed or was missing at startup is listed with
// KAFKA_STORAGE_ERROR. A replica that is moving is also listed in its target, as a future replica.
func (h *Handler) describeLogDirs(req *server.Request, r *kmsg.DescribeLogDirsRequest) kmsg.Response {
	resp := kmsg.NewPtrDescribeLogDirsResponse()
	handles := h.cfg.Manager.Handles()
	slices.SortFunc(handles, func(a, b *shard.Handle) int {
		return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.ID.Partition, b.ID.Partition))
	})
	cordoned := h.cfg.Settings.Cordoned(h.cfg.Layers(h.cfg.Manager.Image(), ""))
	replicas := h.dirReplicas(handles, r)
	serving := make([]*logdir.Dir, len(h.cfg.Settings.LogDirs))
	for n, path := range h.cfg.Settings.LogDirs {
		out := kmsg.NewDescribeLogDirsResponseDir()
		out.Dir, out.TotalBytes, out.UsableBytes = h.cfg.Settings.WholePath(path), -1, -1
		out.IsCordoned = slices.Contains(cordoned, path)
		i := slices.IndexFunc(h.cfg.Dirs, func(d *logdir.Dir) bool { return d.Path() == path })
		if i < 0 || h.cfg.Dirs[i].Err() != nil {
			out.ErrorCode = int16(kafka.ErrKafkaStorageError)
			resp.Dirs = append(resp.Dirs, out)
			continue
		}
		serving[n] = h.cfg.Dirs[i]
		out.Topics = replicas[serving[n]]
		resp.Dirs = append(resp.Dirs, out)
	}
	if asksForTier(r) && h.cfg.Tier != nil {
		h.describeStore(resp)
	}
	req.EndTurn() // a stalled file system can block indefinitely
	for n, d := range serving {
		if d == nil {
			continue
		}
		if total, free, err := d.Usage(); err == nil {
			resp.Dirs[n].TotalBytes, resp.Dirs[n].UsableBytes = total, free
		}
	}
	return resp
}

// dirReplicas returns the requested replicas by log directory.
func (h *Handler) dirReplicas(handles []*shard.Handle, r *kmsg.DescribeLogDirsRequest) map[*logdir.Dir][]kmsg.DescribeLogDirsResponseDirTopic {
	out := map[*logdir.Dir][]kmsg.DescribeLogDirsResponseDirTopic{}
	add := func(d *logdir.Dir, topic string, p kmsg.DescribeLogDirsResponseDirTopicPartition) {
		if n := len(out[d]); n == 0 || out[d][n-1].Topic != topic {
			out[d] = append(out[d], kmsg.DescribeLogDirsResponseDirTopic{Topic: topic})
		}
		t := &out[d][len(out[d])-1]
		t.Partitions = append(t.Partitions, p)
	}
	for hd, status := range shard.Statuses(slices.DeleteFunc(handles, func(hd *shard.Handle) bool { return !isRequested(r, hd) })) {
		p := kmsg.NewDescribeLogDirsResponseDirTopicPartition()
		p.Partition, p.Size = hd.ID.Partition, status.Bytes
		if status.UploadedTo >= 0 && asksForTier(r) {
			p.UnknownTags.Set(kafka.TagTier, kafka.AppendOffsets(nil, []int64{status.RemoteBytes, status.LogStart, max(status.LogStart, status.LocalStart), status.UploadedTo, status.LEO}))
		}
		future, moving := h.cfg.Manager.Future(hd)
		if !moving {
			add(hd.Dir(), hd.Topic, p)
			continue
		}
		add(future.From, hd.Topic, p)
		lag := status.LEO - status.LocalStart // files are copied, so the lag is an estimate
		if status.Bytes > 0 {
			lag = int64(float64(lag) * float64(max(status.Bytes-future.Bytes, 0)) / float64(status.Bytes))
		}
		add(future.To, hd.Topic, kmsg.DescribeLogDirsResponseDirTopicPartition{Partition: p.Partition, Size: future.Bytes, OffsetLag: lag, IsFuture: true})
	}
	return out
}

func (h *Handler) describeStore(resp *kmsg.DescribeLogDirsResponse) {
	stats, used := h.cfg.Tier.Stats()
	if !used {
		return
	}
	reader, up := h.cfg.Tier.Reader(), int64(1)
	if stats.Down {
		up = 0
	}
	resp.UnknownTags.Set(kafka.TagTier, kafka.AppendOffsets(nil, []int64{up, int64(reader.Hits.Load()), int64(reader.Misses.Load())}))
}

func asksForTier(r *kmsg.DescribeLogDirsRequest) (asks bool) {
	r.UnknownTags.Each(func(key uint32, _ []byte) { asks = asks || key == kafka.TagTier })
	return asks
}

func isRequested(r *kmsg.DescribeLogDirsRequest, hd *shard.Handle) bool {
	if r.Topics == nil {
		return true
	}
	for _, t := range r.Topics {
		if t.Topic == hd.Topic && slices.Contains(t.Partitions, hd.ID.Partition) {
			return true
		}
	}
	return false
}
