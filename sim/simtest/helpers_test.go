package simtest_test

import (
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/sim/internal/records"
	"github.com/moldau/moldau/sim/simtest"
)

// The tests in a bubble use raw requests, because franz-go needs a build tag there. Their sleeps
// are in virtual time, and end only when all other goroutines are blocked.

// bubbles runs a test in virtual time for several seeds, on a cluster with the topic "t". Broker 1
// leads its only partition.
func bubbles(t *testing.T, seeds uint64, test func(t *testing.T, c *simtest.Cluster)) {
	for seed := range seeds {
		synctest.Test(t, func(t *testing.T) {
			test(t, simtest.New(t, simtest.Config{Seed: seed, Topics: map[string]int{"t": 1}, Properties: map[string]string{
				"group.initial.rebalance.delay.ms": "0",
			}}))
		})
	}
}

// client is a connection to one broker.
type client struct {
	net.Conn
	t  *testing.T
	id string
}

func connect(t *testing.T, c *simtest.Cluster, broker int32, id string) *client {
	t.Helper()
	conn, err := c.Dial("tcp", c.Addrs()[broker-1])
	must(t, err)
	t.Cleanup(func() { conn.Close() })
	return &client{conn, t, id}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// try sends a request and waits for its response.
func try[R kmsg.Response](c *client, version int16, request kmsg.Request) (response R, err error) {
	request.SetVersion(version)
	if _, err := c.Write(kmsg.NewRequestFormatter(kmsg.FormatterClientID(c.id)).AppendRequest(nil, request, 1)); err != nil {
		return response, err
	}
	var size uint32
	if err := binary.Read(c, binary.BigEndian, &size); err != nil {
		return response, err
	}
	body := make([]byte, size)
	if _, err := io.ReadFull(c, body); err != nil {
		return response, err
	}
	if body = body[4:]; request.IsFlexible() {
		body = body[1:]
	}
	response = request.ResponseKind().(R)
	return response, response.ReadFrom(body)
}

// send is like try, but fails the test on an error.
func send[R kmsg.Response](c *client, version int16, request kmsg.Request) R {
	c.t.Helper()
	response, err := try[R](c, version, request)
	must(c.t, err)
	return response
}

func codeError(code int16) error {
	if code == 0 {
		return nil
	}
	return kafka.ErrorCode(code)
}

func produceRequest(acks int16) *kmsg.ProduceRequest {
	one := records.Record{TimestampMs: time.Now().UnixMilli(), Value: []byte("v")}
	batch, _ := new(records.Writer).Write(&records.Batch{ProducerID: -1, ProducerEpoch: -1, BaseSequence: -1, Records: []records.Record{one}}) // only compression fails
	return &kmsg.ProduceRequest{Acks: acks, TimeoutMillis: 30_000, Topics: []kmsg.ProduceRequestTopic{
		{Topic: "t", Partitions: []kmsg.ProduceRequestTopicPartition{{Records: batch}}},
	}}
}

// produce writes one record and returns its offset.
func (c *client) produce() (int64, error) {
	response, err := try[*kmsg.ProduceResponse](c, 9, produceRequest(-1))
	if err != nil {
		return 0, err
	}
	p := response.Topics[0].Partitions[0]
	return p.BaseOffset, codeError(p.ErrorCode)
}

// untilError calls f until it fails, and returns the number of successes and the error.
func untilError(t *testing.T, f func(i int64) error) (int64, error) {
	t.Helper()
	for i := range int64(3) {
		if err := f(i); err != nil {
			return i, err
		}
	}
	t.Fatal("three matching requests did not trigger the incident")
	return 0, nil
}

func (c *client) produceUntilError() (acknowledged int64, err error) {
	c.t.Helper()
	return untilError(c.t, func(int64) error { _, err := c.produce(); return err })
}

// fetch reads the partition from its start, and returns the high watermark.
func (c *client) fetch() (int64, error) {
	request, p := kmsg.NewPtrFetchRequest(), kmsg.NewFetchRequestTopicPartition()
	p.PartitionMaxBytes = 1 << 20
	request.Topics = []kmsg.FetchRequestTopic{{Topic: "t", Partitions: []kmsg.FetchRequestTopicPartition{p}}}
	response, err := try[*kmsg.FetchResponse](c, 11, request)
	if err != nil {
		return 0, err
	}
	return response.Topics[0].Partitions[0].HighWatermark, codeError(response.Topics[0].Partitions[0].ErrorCode)
}

func (c *client) partition() kmsg.MetadataResponseTopicPartition {
	c.t.Helper()
	request := &kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: new("t")}}}
	return send[*kmsg.MetadataResponse](c, 9, request).Topics[0].Partitions[0]
}

// coordinator connects to the coordinator of the group "g".
func coordinator(t *testing.T, c *simtest.Cluster, id string) (*client, int32) {
	t.Helper()
	find := func() *kmsg.FindCoordinatorResponse {
		defer time.Sleep(time.Second) // the offsets topic is created, and its leader loads it
		return send[*kmsg.FindCoordinatorResponse](connect(t, c, 1, id), 2, &kmsg.FindCoordinatorRequest{CoordinatorKey: "g"})
	}
	find()
	response := find()
	must(t, codeError(response.ErrorCode))
	return connect(t, c, response.NodeID, id), response.NodeID
}

// member is a member of the classic group "g".
type member struct {
	*client
	memberID   string
	generation int32
	peers      int // the size of the group, if the member is its leader
}

func (m *member) join() {
	m.t.Helper()
	subscription := kmsg.ConsumerMemberMetadata{Topics: []string{"t"}}
	joined := send[*kmsg.JoinGroupResponse](m.client, 3, &kmsg.JoinGroupRequest{
		Group: "g", MemberID: m.memberID, SessionTimeoutMillis: 10_000, RebalanceTimeoutMillis: 20_000, ProtocolType: "consumer",
		Protocols: []kmsg.JoinGroupRequestProtocol{{Name: "range", Metadata: subscription.AppendTo(nil)}},
	})
	must(m.t, codeError(joined.ErrorCode))
	m.memberID, m.generation, m.peers = joined.MemberID, joined.Generation, len(joined.Members)
	send[*kmsg.SyncGroupResponse](m.client, 2, &kmsg.SyncGroupRequest{Group: "g", Generation: m.generation, MemberID: m.memberID})
}

func (m *member) heartbeat() error {
	m.t.Helper()
	return codeError(send[*kmsg.HeartbeatResponse](m.client, 2, &kmsg.HeartbeatRequest{Group: "g", Generation: m.generation, MemberID: m.memberID}).ErrorCode)
}

// commit commits an offset for the group "g", without being a member.
func (c *client) commit(offset int64) error {
	response, err := try[*kmsg.OffsetCommitResponse](c, 5, &kmsg.OffsetCommitRequest{Group: "g", Generation: -1, Topics: []kmsg.OffsetCommitRequestTopic{
		{Topic: "t", Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Offset: offset}}},
	}})
	if err != nil {
		return err
	}
	return codeError(response.Topics[0].Partitions[0].ErrorCode)
}

// finish waits for the incidents, checks that they ran completely, and returns their log.
func finish(t *testing.T, c *simtest.Cluster) string {
	t.Helper()
	c.Expect("", "done")
	c.Report("", "done")
	v := c.Verdict(0)
	must(t, v.Err())
	return strings.Join(v.Log, "\n")
}

// recorder is a simtest.TB that records failures.
type recorder struct {
	testing.TB
	errors   []string
	cleanups []func()
}

func (r *recorder) Cleanup(f func()) { r.cleanups = append(r.cleanups, f) }
func (r *recorder) Errorf(format string, args ...any) {
	r.errors = append(r.errors, fmt.Sprintf(format, args...))
}

func wantError(t *testing.T, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		t.Errorf("got error %v, want %q", err, text)
	}
}
