package herder

import (
	"encoding/binary"
	"errors"

	"github.com/moldau/moldau/connect/worker"
)

// protocolVersion is the version of Kafka Connect's incremental rebalance protocol, "compatible":
//
//	metadata    version int16, URL string, config offset int64, current assignment bytes
//	assignment  version int16, error int16, leader string, leader URL string, config offset int64,
//	            assigned array, revoked array, delay int32
//	array       of (connector string, tasks array of int32)
const protocolVersion = 1

var errShort = errors.New("a group protocol message is truncated")

func appendString(to []byte, s string) []byte {
	return append(binary.BigEndian.AppendUint16(to, uint16(len(s))), s...)
}

func appendTasks(to []byte, tasks []worker.TaskID) []byte {
	by, order := map[string][]int32{}, []string(nil)
	for _, t := range tasks {
		if by[t.Connector] == nil {
			order = append(order, t.Connector)
		}
		by[t.Connector] = append(by[t.Connector], int32(t.Task))
	}
	to = binary.BigEndian.AppendUint32(to, uint32(len(order)))
	for _, name := range order {
		to = binary.BigEndian.AppendUint32(appendString(to, name), uint32(len(by[name])))
		for _, n := range by[name] {
			to = binary.BigEndian.AppendUint32(to, uint32(n))
		}
	}
	return to
}

// wireAssignment is a member's assignment together with the fields that all members receive.
type wireAssignment struct {
	Assignment
	leader, leaderURL string
	offset            int64
}

func (t *wireAssignment) encode() []byte {
	b := binary.BigEndian.AppendUint16(nil, protocolVersion)
	b = binary.BigEndian.AppendUint16(b, 0)
	b = binary.BigEndian.AppendUint64(appendString(appendString(b, t.leader), t.leaderURL), uint64(t.offset))
	return binary.BigEndian.AppendUint32(appendTasks(appendTasks(b, t.Tasks), t.Revoked), 0)
}

func encodeMember(url string, offset int64, running []worker.TaskID) []byte {
	b := binary.BigEndian.AppendUint64(appendString(binary.BigEndian.AppendUint16(nil, protocolVersion), url), uint64(offset))
	inner := (&wireAssignment{Assignment: Assignment{Tasks: running}, offset: offset}).encode()
	return append(binary.BigEndian.AppendUint32(b, uint32(len(inner))), inner...)
}

// reader decodes group protocol messages. After an error it returns zero values.
type reader struct {
	b   []byte
	err error
}

func (r *reader) take(n int) []byte {
	if n < 0 || n > len(r.b) {
		r.b, r.err = nil, errShort
		return make([]byte, 8)
	}
	out := r.b[:n]
	r.b = r.b[n:]
	return out
}

func (r *reader) int16() int     { return int(int16(binary.BigEndian.Uint16(r.take(2)))) }
func (r *reader) int32() int     { return int(int32(binary.BigEndian.Uint32(r.take(4)))) }
func (r *reader) int64() int64   { return int64(binary.BigEndian.Uint64(r.take(8))) }
func (r *reader) string() string { return string(r.take(r.int16())) }

func (r *reader) tasks() (out []worker.TaskID) {
	for n := r.int32(); n > 0 && r.err == nil; n-- {
		name := r.string()
		for tasks := r.int32(); tasks > 0 && r.err == nil; tasks-- {
			if task := r.int32(); task >= 0 && r.err == nil { // -1 is the connector itself
				out = append(out, worker.TaskID{Connector: name, Task: task})
			}
		}
	}
	return out
}

func decodeAssignment(b []byte) (t wireAssignment, err error) {
	r := reader{b: b}
	r.int16()
	if code := r.int16(); code != 0 {
		return t, errors.New("the leader could not assign tasks")
	}
	t.leader, t.leaderURL, t.offset = r.string(), r.string(), r.int64()
	t.Tasks, t.Revoked = r.tasks(), r.tasks()
	return t, r.err
}

func decodeMember(id string, b []byte) (Member, error) {
	r := reader{b: b}
	r.int16()
	m := Member{ID: id, URL: r.string()}
	r.int64()
	if n := r.int32(); n > 0 && r.err == nil {
		inner, err := decodeAssignment(r.take(n))
		if err != nil {
			return m, err
		}
		m.Tasks = inner.Tasks
	}
	return m, r.err
}
