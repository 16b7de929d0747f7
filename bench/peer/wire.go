package peer

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"strconv"
	"time"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Wire is a connection that sends one request at a time and reads its response.
type Wire struct {
	conn net.Conn
	next int32
}

const (
	// responseTimeout limits the wait for one response.
	responseTimeout = time.Minute
	// responseBytesMax is the maximum response size.
	responseBytesMax = 64 << 20
)

// Dial connects.
func Dial(addr string) (*Wire, error) {
	conn, err := net.DialTimeout("tcp", addr, responseTimeout)
	if err != nil {
		return nil, err
	}
	return &Wire{conn: conn}, nil
}

// Close closes the connection.
func (w *Wire) Close() { _ = w.conn.Close() } // nothing is lost

// Ask sends a request, whose version must be set, and reads the response.
func (w *Wire) Ask(request kmsg.Request) (kmsg.Response, error) {
	w.next++
	frame := kmsg.NewRequestFormatter(kmsg.FormatterClientID("moldau-bench")).AppendRequest(nil, request, w.next)
	if err := w.conn.SetDeadline(time.Now().Add(responseTimeout)); err != nil {
		return nil, err
	}
	if _, err := w.conn.Write(frame); err != nil {
		return nil, err
	}
	var head [4]byte
	if _, err := io.ReadFull(w.conn, head[:]); err != nil {
		return nil, err
	}
	n := int32(binary.BigEndian.Uint32(head[:]))
	if n < 4 || n > responseBytesMax {
		return nil, fmt.Errorf("invalid response size %d", n)
	}
	body := make([]byte, n)
	if _, err := io.ReadFull(w.conn, body); err != nil {
		return nil, err
	}
	if id := int32(binary.BigEndian.Uint32(body)); id != w.next {
		return nil, fmt.Errorf("got the response to request %d, want %d", id, w.next)
	}
	body = body[4:]
	if request.IsFlexible() {
		if body[0] != 0 {
			return nil, errors.New("unexpected tagged fields in the response header")
		}
		body = body[1:]
	}
	response := request.ResponseKind()
	return response, response.ReadFrom(body)
}

// Non-flexible versions that both systems support.
const (
	metadataVersion     = 8
	listOffsetsVersion  = 5
	produceVersion      = 8
	createTopicsVersion = 4
	deleteTopicsVersion = 3
)

// Metadata requests the brokers and, if all is set, all topics. It fails unless the response lists
// a broker.
func (w *Wire) Metadata(all bool) (*kmsg.MetadataResponse, error) {
	request := kmsg.NewPtrMetadataRequest()
	request.Version = metadataVersion
	if !all {
		request.Topics = []kmsg.MetadataRequestTopic{}
	}
	resp, err := w.Ask(request)
	if err != nil {
		return nil, err
	}
	m := resp.(*kmsg.MetadataResponse)
	if len(m.Brokers) == 0 {
		return nil, errors.New("no broker yet")
	}
	return m, nil
}

// Topic returns the partitions of a topic, in any order.
func (w *Wire) Topic(name string) ([]kmsg.MetadataResponseTopicPartition, error) {
	request := kmsg.NewPtrMetadataRequest()
	request.Version = metadataVersion
	t := kmsg.NewMetadataRequestTopic()
	t.Topic = &name
	request.Topics = append(request.Topics, t)
	resp, err := w.Ask(request)
	if err != nil {
		return nil, err
	}
	topics := resp.(*kmsg.MetadataResponse).Topics
	if len(topics) != 1 || topics[0].ErrorCode != 0 {
		return nil, fmt.Errorf("%s is not known", name)
	}
	return topics[0].Partitions, nil
}

// EndOffsets returns the end offsets of partitions 0 to n-1. It fails unless all partitions are
// available.
func (w *Wire) EndOffsets(topic string, n int) ([]int64, error) {
	partitions := make([]int32, n)
	for i := range partitions {
		partitions[i] = int32(i)
	}
	ends, err := w.Ends(topic, partitions)
	if err != nil {
		return nil, err
	}
	out := make([]int64, n)
	for i := range out {
		out[i] = ends[int32(i)]
	}
	return out, nil
}

// Ends returns the end offsets of partitions that the server leads. It fails unless all of them are
// available.
func (w *Wire) Ends(topic string, partitions []int32) (map[int32]int64, error) {
	request := kmsg.NewPtrListOffsetsRequest()
	request.Version = listOffsetsVersion
	request.ReplicaID = -1
	t := kmsg.NewListOffsetsRequestTopic()
	t.Topic = topic
	for _, i := range partitions {
		p := kmsg.NewListOffsetsRequestTopicPartition()
		p.Partition, p.Timestamp = i, -1
		t.Partitions = append(t.Partitions, p)
	}
	request.Topics = append(request.Topics, t)
	resp, err := w.Ask(request)
	if err != nil {
		return nil, err
	}
	served := make(map[int32]int64, len(partitions))
	for _, t := range resp.(*kmsg.ListOffsetsResponse).Topics {
		for _, p := range t.Partitions {
			if p.ErrorCode == 0 {
				served[p.Partition] = p.Offset
			}
		}
	}
	for _, i := range partitions {
		if _, ok := served[i]; !ok {
			return nil, fmt.Errorf("%d of %d partitions are served", len(served), len(partitions))
		}
	}
	return served, nil
}

// createTimeout is how long a server may take to create a topic.
const createTimeout = 30 * time.Second

// CreateTopic creates a topic whose min.insync.replicas is a majority of its replicas.
func (w *Wire) CreateTopic(name string, partitions int32, replicas int16) error {
	request := kmsg.NewPtrCreateTopicsRequest()
	request.Version, request.TimeoutMillis = createTopicsVersion, int32(createTimeout.Milliseconds())
	t := kmsg.NewCreateTopicsRequestTopic()
	t.Topic, t.NumPartitions, t.ReplicationFactor = name, partitions, replicas
	insync := strconv.Itoa(int(replicas)/2 + 1)
	t.Configs = append(t.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: "min.insync.replicas", Value: &insync})
	request.Topics = append(request.Topics, t)
	resp, err := w.Ask(request)
	if err != nil {
		return err
	}
	topics := resp.(*kmsg.CreateTopicsResponse).Topics
	if len(topics) != 1 || topics[0].ErrorCode != 0 {
		return fmt.Errorf("create %s: unexpected response %+v", name, topics)
	}
	return nil
}

// produceTimeout is how long a server may take to acknowledge what Produce sends.
const produceTimeout = 5 * time.Second

// Produce sends one small record to each of the partitions with acks=all. It returns the partitions
// that did not acknowledge their record.
func (w *Wire) Produce(topic string, partitions []int32) (left []int32, err error) {
	records, err := singleRecordBatch()
	if err != nil {
		return partitions, err
	}
	request := kmsg.NewPtrProduceRequest()
	request.Version, request.Acks, request.TimeoutMillis = produceVersion, -1, int32(produceTimeout.Milliseconds())
	t := kmsg.NewProduceRequestTopic()
	t.Topic = topic
	for _, i := range partitions {
		p := kmsg.NewProduceRequestTopicPartition()
		p.Partition, p.Records = i, records
		t.Partitions = append(t.Partitions, p)
	}
	request.Topics = append(request.Topics, t)
	resp, err := w.Ask(request)
	if err != nil {
		return partitions, err
	}
	acked := make(map[int32]bool, len(partitions))
	for _, t := range resp.(*kmsg.ProduceResponse).Topics {
		for _, p := range t.Partitions {
			acked[p.Partition] = p.ErrorCode == 0
		}
	}
	for _, i := range partitions {
		if !acked[i] {
			left = append(left, i)
		}
	}
	return left, nil
}

// Append sends one batch to a partition, with acks=all.
func (w *Wire) Append(topic string, partition int32, records []byte) error {
	request := kmsg.NewPtrProduceRequest()
	request.Version, request.Acks, request.TimeoutMillis = produceVersion, -1, int32(responseTimeout.Milliseconds())
	p := kmsg.NewProduceRequestTopicPartition()
	p.Partition, p.Records = partition, records
	t := kmsg.NewProduceRequestTopic()
	t.Topic, t.Partitions = topic, append(t.Partitions, p)
	request.Topics = append(request.Topics, t)
	resp, err := w.Ask(request)
	if err != nil {
		return err
	}
	if code := kafka.ErrorCode(resp.(*kmsg.ProduceResponse).Topics[0].Partitions[0].ErrorCode); code != kafka.ErrNone {
		return fmt.Errorf("append to %s-%d: %w", topic, partition, code)
	}
	return nil
}

// DeleteTopic deletes a topic.
func (w *Wire) DeleteTopic(name string) error {
	request := kmsg.NewPtrDeleteTopicsRequest()
	request.Version, request.TimeoutMillis, request.TopicNames = deleteTopicsVersion, int32(createTimeout.Milliseconds()), []string{name}
	resp, err := w.Ask(request)
	if err != nil {
		return err
	}
	if code := kafka.ErrorCode(resp.(*kmsg.DeleteTopicsResponse).Topics[0].ErrorCode); code != kafka.ErrNone {
		return fmt.Errorf("delete %s: %w", name, code)
	}
	return nil
}

// singleRecordBatch returns a batch with one record.
func singleRecordBatch() ([]byte, error) {
	var b batch.Builder
	b.Reset(batch.BuilderOptions{})
	if err := b.Append(batch.NewRecord{Timestamp: time.Now().UnixMilli(), Value: []byte("here")}); err != nil {
		return nil, err
	}
	return b.Build(batch.NewCodecs(batch.Limits{}))
}
