package streams

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/coordinator/group/internal/codec"
	"github.com/moldau/moldau/broker/coordinator/group/internal/modern"
	"github.com/moldau/moldau/broker/coordinator/group/internal/streams/task"
	"github.com/moldau/moldau/broker/coordinator/group/internal/streams/topology"
	"github.com/moldau/moldau/broker/partition/coord"
	"github.com/moldau/moldau/internal/protocol/extension"
)

// The types of Kafka's records for streams groups. Every value has version 0.
const (
	typeMetadata       = 17 // StreamsGroupMetadata
	typeMember         = 19 // StreamsGroupMemberMetadata
	typeTargetMetadata = 20 // StreamsGroupTargetAssignmentMetadata
	typeTargetMember   = 21 // StreamsGroupTargetAssignmentMember
	typeAssignment     = 22 // StreamsGroupCurrentMemberAssignment
	typeTopology       = 23 // StreamsGroupTopology
)

// The tagged fields of the records.
const (
	tagValidatedEpoch         = 0
	tagAssignorConfigs        = 1
	tagStoredDescriptionEpoch = 2
	tagFailedDescriptionEpoch = 3
	tagAssignmentEpochs       = 0
)

func roles() [3]task.Role { return [...]task.Role{task.Active, task.Standby, task.Warmup} }

func (g *group) metadataRecord() coord.Record {
	epochTag := func(number uint64, epoch int32) codec.Tag {
		var w codec.Writer
		if epoch != noEpoch {
			w.Int32(epoch)
		}
		return codec.Tag{Number: number, Value: w.B}
	}
	var configs codec.Writer
	writeKeyValues(&configs, g.assignorConfigs)
	stored := int32(noEpoch)
	if g.description != nil {
		stored = g.topology.Epoch
	}
	w := codec.NewWriter(0)
	w.Int32(g.epoch)
	w.Int64(g.topicsHash)
	w.End(epochTag(tagValidatedEpoch, g.validatedEpoch), codec.Tag{Number: tagAssignorConfigs, Value: configs.B},
		epochTag(tagStoredDescriptionEpoch, stored), epochTag(tagFailedDescriptionEpoch, g.failedDescriptionEpoch))
	return coord.Record{Key: codec.Key(typeMetadata, g.id), Value: w.B}
}

func readMetadata(r *codec.Reader) groupMetadata {
	m := groupMetadata{epoch: r.Int32(), topicsHash: r.Int64(), validatedEpoch: noEpoch, failedDescriptionEpoch: noEpoch}
	r.End(func(number uint64, r *codec.Reader) {
		switch number {
		case tagValidatedEpoch:
			m.validatedEpoch = r.Int32()
		case tagAssignorConfigs:
			m.assignorConfigs = readKeyValues(r)
			sortByKey(m.assignorConfigs)
		case tagFailedDescriptionEpoch:
			m.failedDescriptionEpoch = r.Int32()
		}
	})
	return m
}

func writeKeyValues(w *codec.Writer, list []keyValue) {
	w.Length(len(list))
	for _, kv := range list {
		w.String(kv.key)
		w.String(kv.value)
		w.End()
	}
}

func readKeyValues(r *codec.Reader) []keyValue {
	return readList(r, func() keyValue { return keyValue{r.Text(), r.Text()} })
}

// readList reads an array of structs whose tagged fields are not needed.
func readList[T any](r *codec.Reader, read func() T) (list []T) {
	for n := r.Length(); n > 0 && !r.Bad(); n-- {
		list = append(list, read())
		r.End(nil)
	}
	return list
}

func (g *group) memberRecord(id string, m *memberMetadata) coord.Record {
	w := codec.NewWriter(0)
	w.NullableString(m.instanceID)
	w.NullableString(m.rack)
	w.String(m.clientID)
	w.String(m.clientHost)
	w.Int32(m.rebalanceTimeoutMs)
	w.Int32(m.topologyEpoch)
	w.String(m.process)
	if m.endpoint == nil {
		w.Int8(-1)
	} else {
		w.Int8(1)
		w.String(m.endpoint.host)
		w.Int16(int16(m.endpoint.port))
		w.End()
	}
	writeKeyValues(w, m.tags)
	w.End()
	return coord.Record{Key: codec.Key(typeMember, g.id, id), Value: w.B}
}

func readMember(r *codec.Reader) memberMetadata {
	m := memberMetadata{
		instanceID: r.NullableString(), rack: r.NullableString(), clientID: r.Text(), clientHost: r.Text(),
		rebalanceTimeoutMs: r.Int32(), topologyEpoch: r.Int32(), process: r.Text(),
	}
	if r.Int8() >= 0 {
		m.endpoint = &endpoint{r.Text(), uint16(r.Int16())}
		r.End(nil)
	}
	m.tags = readKeyValues(r)
	sortByKey(m.tags)
	r.End(nil)
	return m
}

func (g *group) assignmentRecord(m *member) coord.Record {
	w := codec.NewWriter(0)
	w.Int32(m.epoch)
	w.Int32(m.previousEpoch)
	w.Int8(int8(m.state))
	writeTasks(w, m.assigned, true)
	writeTasks(w, m.revoking, true)
	w.End()
	return coord.Record{Key: codec.Key(typeAssignment, g.id, m.id), Value: w.B}
}

func readAssignment(r *codec.Reader) memberAssignment {
	a := memberAssignment{epoch: r.Int32(), previousEpoch: r.Int32(), state: memberState(r.Int8())}
	a.assigned, a.revoking = readTasks(r, a.epoch), readTasks(r, a.epoch)
	r.End(nil)
	return a
}

// writeTasks writes one array for each role.
func writeTasks(w *codec.Writer, a task.Assignment, withEpochs bool) {
	for _, role := range roles() {
		list := a.Wire(role)
		w.Length(len(list))
		for _, t := range list {
			w.String(t.SubtopologyID)
			w.Int32s(t.Partitions)
			var epochs codec.Writer
			if withEpochs && role == task.Active {
				epochs.Length(len(t.Partitions))
				for _, p := range t.Partitions {
					e, _ := a.Find(task.ID{Subtopology: t.SubtopologyID, Partition: p})
					epochs.Int32(e.Epoch)
				}
			}
			w.End(codec.Tag{Number: tagAssignmentEpochs, Value: epochs.B})
		}
	}
}

// readTasks reads the result of writeTasks. An active task without an epoch gets defaultEpoch.
func readTasks(r *codec.Reader, defaultEpoch int32) task.Assignment {
	var list []task.Entry
	for _, role := range roles() {
		for n := r.Length(); n > 0 && !r.Bad(); n-- {
			subtopology, partitions := r.Text(), r.Int32s()
			var epochs []int32
			r.End(func(number uint64, r *codec.Reader) {
				if number == tagAssignmentEpochs {
					epochs = r.Int32s()
				}
			})
			for i, p := range partitions {
				e := task.Entry{ID: task.ID{Subtopology: subtopology, Partition: p}, Role: role}
				if role == task.Active {
					if e.Epoch = defaultEpoch; len(epochs) == len(partitions) {
						e.Epoch = epochs[i]
					}
				}
				list = append(list, e)
			}
		}
	}
	return task.NewAssignment(list)
}

func targetFormat() modern.TargetFormat[task.Assignment] {
	return modern.TargetFormat[task.Assignment]{
		MetadataType: typeTargetMetadata, MemberType: typeTargetMember, Equal: task.Assignment.Equal,
		Write: func(a task.Assignment, w *codec.Writer) {
			writeTasks(w, a, false)
			w.End()
		},
		Read: func(r *codec.Reader) task.Assignment {
			defer r.End(nil)
			return readTasks(r, 0)
		},
	}
}

func topologyRecord(group string, t *topology.Topology, description []byte) coord.Record {
	w := codec.NewWriter(0)
	w.Int32(t.Epoch)
	w.Length(len(t.Subtopologies))
	for _, s := range t.Subtopologies {
		w.String(s.SubtopologyID)
		w.Strings(s.SourceTopics)
		w.Strings(s.SourceTopicRegex)
		writeTopics(w, s.StateChangelogTopics)
		w.Strings(s.RepartitionSinkTopics)
		writeTopics(w, s.RepartitionSourceTopics)
		w.Length(len(s.CopartitionGroups))
		for _, g := range s.CopartitionGroups {
			for _, indexes := range [][]int16{g.SourceTopics, g.SourceTopicRegex, g.RepartitionSourceTopics} {
				w.Length(len(indexes))
				for _, i := range indexes {
					w.Int16(i)
				}
			}
			w.End()
		}
		w.End()
	}
	w.End(codec.Tag{Number: extension.TagTopologyDescription, Value: description})
	return coord.Record{Key: codec.Key(typeTopology, group), Value: w.B}
}

func writeTopics(w *codec.Writer, topics []kmsg.TopicInfo) {
	w.Length(len(topics))
	for _, t := range topics {
		w.String(t.Topic)
		w.Int32(t.NumPartitions)
		w.Int16(t.ReplicationFactor)
		var configs []keyValue
		for _, c := range t.Configs {
			configs = append(configs, keyValue{c.Key, c.Value})
		}
		writeKeyValues(w, configs)
		w.End()
	}
}

func readTopology(r *codec.Reader) (t *topology.Topology, description []byte) {
	topics := func() []kmsg.TopicInfo {
		return readList(r, func() kmsg.TopicInfo {
			return kmsg.TopicInfo{Topic: r.Text(), NumPartitions: r.Int32(), ReplicationFactor: r.Int16(),
				Configs: readList(r, func() kmsg.TopicInfoConfig { return kmsg.TopicInfoConfig{Key: r.Text(), Value: r.Text()} })}
		})
	}
	indexes := func() (list []int16) {
		for n := r.Length(); n > 0 && !r.Bad(); n-- {
			list = append(list, r.Int16())
		}
		return list
	}
	epoch := r.Int32()
	subtopologies := readList(r, func() topology.Subtopology {
		return topology.Subtopology{
			SubtopologyID: r.Text(), SourceTopics: r.Strings(), SourceTopicRegex: r.Strings(), StateChangelogTopics: topics(),
			RepartitionSinkTopics: r.Strings(), RepartitionSourceTopics: topics(),
			CopartitionGroups: readList(r, func() topology.CopartitionGroup {
				return topology.CopartitionGroup{SourceTopics: indexes(), SourceTopicRegex: indexes(), RepartitionSourceTopics: indexes()}
			}),
		}
	})
	r.End(func(number uint64, r *codec.Reader) {
		if number == extension.TagTopologyDescription {
			description = append([]byte{}, r.Take(r.Len())...)
		}
	})
	t, err := topology.New(epoch, subtopologies)
	if err != nil {
		r.Fail(err)
	}
	return t, description
}
