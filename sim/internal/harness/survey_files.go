package harness

import (
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/partition/shard"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/disk/vfs"
	"github.com/moldau/moldau/internal/simhook/probe"
	"github.com/moldau/moldau/internal/simhook/simcore"
	"github.com/moldau/moldau/sim/internal/due"
	"github.com/moldau/moldau/sim/internal/records"
	"github.com/moldau/moldau/sim/internal/world"
)

// scannedSegment is the description of a segment file, which is valid until the file changes.
type scannedSegment struct {
	due.Segment
	info vfs.Info
	keys bool
}

// stray is a replica that a broker has found at its start, but not in the metadata. That process reports and keeps it.
type stray struct {
	process *simcore.Fence
	id      kafka.TopicPartition
}

func (s *surveyor) noteStray(n *world.Node, e shard.StrayReplica) {
	id := kafka.TopicPartition{Topic: e.TopicID, Partition: e.Partition}
	s.strays.Store(stray{n.Fence(), id}, true)
	if len(n.LogDirs()) < 2 {
		return
	}
	if img := s.r.newestImage(); img.Offset() > 0 && (img.Partition(id) == nil || !img.Partition(id).HasReplica(n.ID)) {
		s.unassigned.Store(ReplicaKey{n.ID, PartitionKey{e.Topic, e.Partition}}, true)
	}
}

// isStray reports whether a node's process has reported a copy as a stray, and has not used it since.
func (s *surveyor) isStray(n *world.Node, dir string, id kafka.TopicPartition) bool {
	_, reported := s.strays.Load(stray{n.Fence(), id})
	return reported && !s.r.ledger.Opened(n.ID, id.Topic, id.Partition, dir)
}

// directories adds the deletions of a node's partition directories.
func (s *surveyor) directories(n *world.Node) {
	disk := n.Disk.Peek()
	for _, dir := range n.LogDirs() {
		infos, _ := disk.List(dir) // it may not exist yet
		for _, info := range infos {
			at := path.Join(dir, info.Name)
			if strings.HasSuffix(at, "-delete") {
				s.tasks.Discarded(n.Host+":"+at, s.settings(n, metaimage.Resource{}))
			}
			key, ok := parsePartitionDir(info.Name)
			if !ok || !info.Dir {
				continue
			}
			raw, _ := vfs.ReadFile(disk, path.Join(at, seglog.PartitionMetadataFile), metadataBytesMax)
			id, _ := seglog.ParsePartitionMetadata(raw) // a directory without an ID must get one, or be deleted
			replica := kafka.TopicPartition{Topic: id, Partition: key.Partition}
			if p := s.img.Partition(replica); (p == nil || !slices.Contains(p.Replicas, n.ID)) && !s.isStray(n, dir, replica) {
				s.tasks.Unassigned(fmt.Sprintf("%s:%s of topic %s", n.Host, at, id))
			}
		}
	}
}

// files returns the segments of a replica, with their records if keys is set. It adds the removals of deleted files.
func (s *surveyor) files(n *world.Node, dir string, id probe.Partition, set due.Settings, keys bool) (list []due.Segment) {
	infos, _ := n.Disk.Peek().List(dir) // it may have just been deleted
	slices.SortFunc(infos, func(a, b vfs.Info) int { return strings.Compare(a.Name, b.Name) })
	for _, info := range infos {
		if strings.HasSuffix(info.Name, ".log.deleted") {
			s.tasks.Discarded(n.Host+":"+dir+"/"+info.Name, set)
		}
		digits, isSegment := strings.CutSuffix(info.Name, ".log")
		if !isSegment {
			continue
		}
		segment := s.segment(n, dir, info, id, keys)
		segment.Base, _ = strconv.ParseInt(digits, 10, 64) // only segments have this suffix
		segment.Active = true
		if last := len(list) - 1; last >= 0 {
			list[last].End, list[last].Active = segment.Base, false
		}
		list = append(list, segment)
	}
	return slices.DeleteFunc(list, func(s due.Segment) bool { return s.Active && s.Bytes == 0 })
}

// segment describes a segment file, with its records if keys is set.
func (s *surveyor) segment(n *world.Node, dir string, info vfs.Info, id probe.Partition, keys bool) due.Segment {
	file := dir + "/" + info.Name
	if known := s.segments[n.Host+file]; known.info == info && known.keys == keys {
		return known.Segment
	}
	raw, err := vfs.ReadFile(n.Disk.Peek(), file, scanBytesMax)
	segment := s.describe(raw, id, keys)
	if err == nil && segment.Bytes == float64(info.Size) { // a padded file can change without growing
		s.segments[n.Host+file] = scannedSegment{segment, info, keys}
	}
	return segment
}

// describe reads the headers of all complete batches, and their records if keys is set.
func (s *surveyor) describe(raw []byte, id probe.Partition, keys bool) due.Segment {
	segment := due.Segment{FirstMs: -1, NewestMs: -1}
	for b, rest, err := records.Next(raw); err == nil; b, rest, err = records.Next(rest) {
		if !b.Empty() {
			segment.NewestMs = max(segment.NewestMs, b.MaxTimestamp())
		}
		if segment.Bytes == 0 {
			segment.Base, segment.FirstMs = b.BaseOffset, segment.NewestMs
		}
		segment.End, segment.Bytes = b.LastOffset()+1, float64(len(raw)-len(rest))
	}
	if keys {
		segment.Records = s.recordKeys(s.keys.PlainLog(raw, id.TopicID, id.Index))
	}
	return segment
}

// recordKeys returns the keys of all valid batches. Other checkers report invalid batches.
func (s *surveyor) recordKeys(raw []byte) (list []due.Record) {
	for b, rest, err := records.Next(raw); err == nil; b, rest, err = records.Next(rest) {
		if b.Control || b.Check() != nil || s.reader.Read(b) != nil {
			continue
		}
		for _, r := range b.Records {
			list = append(list, due.Record{Offset: b.BaseOffset + int64(r.Delta), Key: string(r.Key), Keyless: r.Key == nil})
		}
	}
	return list
}
