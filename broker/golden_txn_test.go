package broker_test

import (
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/batch"
)

// producer is a transactional producer that was initialized without recording.
type producer struct {
	id    string
	pid   int64
	epoch int16
}

// transactional initializes a producer with a transactional ID. Topic "t" has two partitions.
func (s *session) transactional(id string) producer {
	s.t.Helper()
	s.coordinator()
	for {
		find := &kmsg.FindCoordinatorRequest{CoordinatorKey: id, CoordinatorType: 1}
		if s.prepare(1, find).(*kmsg.FindCoordinatorResponse).ErrorCode != 0 {
			continue
		}
		describe := &kmsg.DescribeTransactionsRequest{TransactionalIDs: []string{id}}
		switch code := s.prepare(0, describe).(*kmsg.DescribeTransactionsResponse).TransactionStates[0].ErrorCode; kafka.ErrorCode(code) {
		case kafka.ErrNone, kafka.ErrTransactionalIDNotFound:
		default: // the coordinator is not ready, and each attempt below would consume a producer ID
			continue
		}
		init := &kmsg.InitProducerIDRequest{TransactionalID: &id, ProducerID: -1, ProducerEpoch: -1, TransactionTimeoutMillis: 60_000}
		if r := s.prepare(5, init).(*kmsg.InitProducerIDResponse); r.ErrorCode == 0 {
			return producer{id, r.ProducerID, r.ProducerEpoch}
		}
	}
}

// begin adds partition 0 of "t" to a transaction, without recording the exchange.
func (s *session) begin(p producer) {
	s.t.Helper()
	resp := s.prepare(3, addPartitions(p, "t", 0)).(*kmsg.AddPartitionsToTxnResponse)
	if code := resp.Topics[0].Partitions[0].ErrorCode; code != 0 {
		s.t.Fatalf("add a partition: %s", kafka.ErrorCode(code))
	}
}

func addPartitions(p producer, topic string, partition int32) *kmsg.AddPartitionsToTxnRequest {
	return &kmsg.AddPartitionsToTxnRequest{
		TransactionalID: p.id, ProducerID: p.pid, ProducerEpoch: p.epoch,
		Topics: []kmsg.AddPartitionsToTxnRequestTopic{{Topic: topic, Partitions: []int32{partition}}},
		Transactions: []kmsg.AddPartitionsToTxnRequestTransaction{{
			TransactionalID: p.id, ProducerID: p.pid, ProducerEpoch: p.epoch,
			Topics: []kmsg.AddPartitionsToTxnRequestTransactionTopic{{Topic: topic, Partitions: []int32{partition}}},
		}},
	}
}

// others returns variants of a producer with a wrong ID, epoch or transactional ID.
func (p producer) others() map[string]producer {
	return map[string]producer{
		"another producer id": {p.id, p.pid + 1000, p.epoch}, "an older epoch": {p.id, p.pid, p.epoch - 1},
		"a later epoch": {p.id, p.pid, p.epoch + 5}, "an unknown transactional id": {"nobody", p.pid, p.epoch},
	}
}

var othersInOrder = []string{"another producer id", "an older epoch", "a later epoch", "an unknown transactional id"}

// initAgain initializes an existing producer again. From version 3, the request may carry the
// producer's ID and epoch.
func (s *session) initAgain(v int16) {
	p := s.transactional(fmt.Sprint("init", v))
	req := func(p producer, timeoutMs int32) *kmsg.InitProducerIDRequest {
		return &kmsg.InitProducerIDRequest{TransactionalID: &p.id, ProducerID: p.pid, ProducerEpoch: p.epoch, TransactionTimeoutMillis: timeoutMs}
	}
	s.do("a timeout of nothing", req(producer{p.id, -1, -1}, 0))
	s.do("a timeout that is too long", req(producer{p.id, -1, -1}, 900_001))
	if v < 3 {
		return
	}
	s.do("by id and epoch", req(p, 60_000))
	s.do("by the epoch before", req(p, 60_000))
	for _, what := range othersInOrder {
		s.do(what, req(p.others()[what], 60_000))
	}
	s.do("an id without epoch", req(producer{p.id, p.pid, -1}, 60_000))
	s.do("an epoch without id", req(producer{p.id, -1, p.epoch}, 60_000))
	for _, c := range []struct {
		what string
		by   func(p producer) producer
	}{
		{"by the epoch before", func(p producer) producer { return producer{p.id, p.pid, p.epoch - 1} }},
		{"by another producer id", func(p producer) producer { return producer{p.id, p.pid + 1000, p.epoch} }},
		{"by id and epoch", func(p producer) producer { return p }},
		{"by a new producer", func(p producer) producer { return producer{p.id, -1, -1} }},
	} {
		id := fmt.Sprint(c.what, " ", v)
		s.transactional(id)
		open := s.transactional(id) // its epoch is 1
		s.begin(open)
		s.do(c.what+", in an open transaction", req(c.by(open), 60_000))
	}
}

// writeInTransactions writes to the topic "tx". From version 12, the write starts a transaction.
func (s *session) writeInTransactions(v int16) {
	s.transactional(fmt.Sprint("write", v))
	p := s.transactional(fmt.Sprint("write", v)) // its epoch is 1
	req := func(p producer, partition, sequence int32, transactional bool) *kmsg.ProduceRequest {
		raw := encoded(s.t, batch.BuilderOptions{
			Producer: &batch.Producer{ID: p.pid, Epoch: p.epoch, BaseSequence: sequence}, Transactional: transactional,
		}, oneRecord(1))
		req := produceRequest(-1, "tx", s.ids["tx"], partition, raw)
		req.TransactionID = &p.id
		return req
	}
	if v < 12 {
		s.do("to no partition of its transaction", req(p, 0, 0, true))
		if code := s.prepare(3, addPartitions(p, "tx", 0)).(*kmsg.AddPartitionsToTxnResponse).Topics[0].Partitions[0].ErrorCode; code != 0 {
			s.t.Fatalf("add a partition: %s", kafka.ErrorCode(code))
		}
	}
	s.do("in its transaction", req(p, 0, 0, true))
	for _, what := range othersInOrder {
		s.do("in a transaction, "+what, req(p.others()[what], 0, 1, true))
	}
	s.do("in a transaction, a gap in the sequence", req(p, 0, 5, true))
	s.do("in a transaction, no such partition", req(p, 9, 0, true))
	s.do("in a transaction, but not part of it", req(p, 0, 1, false))
	unnamed := req(p, 0, 1, true)
	unnamed.TransactionID = nil
	s.do("in a transaction, without the transactional id", unnamed)
	s.abort(p)
	s.do("after the abort, with the same epoch", req(p, 0, 1, true))
	if v >= 12 {
		s.writeToRecreatedTopic(v)
	}
}

// writeToRecreatedTopic continues a transaction after its topic was deleted and recreated.
func (s *session) writeToRecreatedTopic(v int16) {
	topic := fmt.Sprint("recreated", v)
	p := s.transactional(topic)
	req := func(sequence int32) *kmsg.ProduceRequest {
		by := &batch.Producer{ID: p.pid, Epoch: p.epoch, BaseSequence: sequence}
		req := produceRequest(-1, topic, s.ids[topic], 0, encoded(s.t, batch.BuilderOptions{Producer: by, Transactional: true}, oneRecord(1)))
		req.TransactionID = &p.id
		return req
	}
	write := func(sequence int32) kafka.ErrorCode {
		return kafka.ErrorCode(s.prepare(v, req(sequence)).(*kmsg.ProduceResponse).Topics[0].Partitions[0].ErrorCode)
	}
	s.topic(topic, 1)
	s.until("the first batch is written", func() bool { return write(0) == kafka.ErrNone })
	s.prepare(5, &kmsg.DeleteTopicsRequest{TopicNames: []string{topic}, TimeoutMillis: 60_000})
	s.topic(topic, 1)
	s.until("the new partition is led", func() bool { return !write(1).Retriable() })
	write(1) // an unknown producer must send its first batch twice
	s.do("in a transaction, after the topic is recreated", req(1))
	s.abort(p)
}

func scriptAddPartitionsToTxn(v int16, s *session) {
	p := s.transactional(fmt.Sprint("add", v))
	s.do("begins", addPartitions(p, "t", 0))
	s.do("has it", addPartitions(p, "t", 0))
	s.do("no such partition", addPartitions(p, "t", 9))
	s.do("no such topic", addPartitions(p, "nowhere", 0))
	for _, what := range othersInOrder {
		s.do(what, addPartitions(p.others()[what], "t", 1))
	}
	s.do("an empty transactional id", addPartitions(producer{"", p.pid, p.epoch}, "t", 1))
	s.do("a negative partition", addPartitions(p, "t", -1))
	mixed := addPartitions(p, "t", 1)
	mixed.Topics[0].Partitions = []int32{1, 9}
	mixed.Transactions[0].Topics[0].Partitions = []int32{1, 9}
	s.do("one of two partitions does not exist", mixed)
	if v >= 4 {
		verify := addPartitions(p, "t", 0)
		verify.Transactions[0].VerifyOnly = true
		s.do("has it?", verify)
		verify = addPartitions(p, "t", 1)
		verify.Transactions[0].VerifyOnly = true
		s.do("has the other?", verify)
		for _, what := range othersInOrder {
			verify = addPartitions(p.others()[what], "t", 0)
			verify.Transactions[0].VerifyOnly = true
			s.do("verify, "+what, verify)
		}
	}
	s.abort(p)
	s.do("after the end", addPartitions(p, "t", 0))
}

// abort ends a transaction without recording the exchange, as a client does whose transactions
// share an epoch.
func (s *session) abort(p producer) {
	s.t.Helper()
	if code := s.prepare(3, endTxn(p, false)).(*kmsg.EndTxnResponse).ErrorCode; code != 0 {
		s.t.Fatalf("abort: %s", kafka.ErrorCode(code))
	}
	s.ended(p.id)
}

func scriptAddOffsetsToTxn(v int16, s *session) {
	p := s.transactional(fmt.Sprint("offsets", v))
	req := func(p producer) *kmsg.AddOffsetsToTxnRequest {
		return &kmsg.AddOffsetsToTxnRequest{TransactionalID: p.id, ProducerID: p.pid, ProducerEpoch: p.epoch, Group: "g"}
	}
	s.do("begins", req(p))
	for _, what := range othersInOrder {
		s.do(what, req(p.others()[what]))
	}
	s.do("has it", req(p))
	s.do("an empty transactional id", req(producer{"", p.pid, p.epoch}))
	unnamed := req(p)
	unnamed.Group = ""
	s.do("an empty group id", unnamed)
	s.abort(p)
	s.do("after the end", req(p))
}

func endTxn(p producer, commit bool) *kmsg.EndTxnRequest {
	return &kmsg.EndTxnRequest{TransactionalID: p.id, ProducerID: p.pid, ProducerEpoch: p.epoch, Commit: commit}
}

func scriptEndTxn(v int16, s *session) {
	p := s.transactional(fmt.Sprint("end", v))
	s.do("commit of nothing", endTxn(p, true))
	s.do("an empty transactional id", endTxn(producer{"", p.pid, p.epoch}, true))
	for _, what := range othersInOrder {
		s.do("abort of nothing, "+what, endTxn(p.others()[what], false))
	}
	s.begin(p)
	for _, what := range othersInOrder {
		s.do(what, endTxn(p.others()[what], true))
	}
	s.do("commit", endTxn(p, true))
	s.ended(p.id)
	s.do("again", endTxn(p, true))
	s.do("abort of what is committed", endTxn(p, false))
	p = s.transactional(p.id)
	s.begin(p)
	s.do("abort", endTxn(p, false))
	s.ended(p.id)
	s.do("abort again", endTxn(p, false))
	s.do("commit of what is aborted", endTxn(p, true))
	for _, what := range othersInOrder {
		s.do("after the abort, "+what, endTxn(p.others()[what], false))
	}
	p = s.transactional(p.id)
	s.do("abort of nothing", endTxn(p, false))
	p = s.transactional(p.id)
	s.begin(p)
	s.transactional(p.id)
	s.do("commit by a fenced producer", endTxn(p, true))
	s.do("abort by a fenced producer", endTxn(p, false))
}

// ended waits until every partition has its marker.
func (s *session) ended(id string) {
	for {
		resp := s.prepare(0, &kmsg.DescribeTransactionsRequest{TransactionalIDs: []string{id}}).(*kmsg.DescribeTransactionsResponse)
		if state := resp.TransactionStates[0].State; state == "CompleteCommit" || state == "CompleteAbort" {
			return
		}
	}
}

func scriptWriteTxnMarkers(v int16, s *session) {
	p := s.transactional(fmt.Sprint("marker", v))
	s.begin(p)
	s.led()
	req := func(topic string, partition int32, epoch int16, coordinator int32) *kmsg.WriteTxnMarkersRequest {
		return &kmsg.WriteTxnMarkersRequest{Markers: []kmsg.WriteTxnMarkersRequestMarker{{
			ProducerID: p.pid, ProducerEpoch: epoch, CoordinatorEpoch: coordinator,
			Topics: []kmsg.WriteTxnMarkersRequestMarkerTopic{{Topic: topic, Partitions: []int32{partition}}},
		}}}
	}
	s.do("abort", req("t", 0, p.epoch+2, 5))
	s.do("an older epoch", req("t", 0, p.epoch, 5))
	s.do("an older coordinator", req("t", 0, p.epoch+2, 4))
	s.do("no such topic", req("nowhere", 0, p.epoch, 5))
	s.do("no such partition", req("t", 9, p.epoch, 5))
	s.do("again", req("t", 0, p.epoch+2, 5))
	s.do("a partition that the producer did not write to", req("t", 1, p.epoch+2, 5))
	s.do("no markers", &kmsg.WriteTxnMarkersRequest{})
}

func scriptTxnOffsetCommit(v int16, s *session) {
	p := s.transactional(fmt.Sprint("commit", v))
	req := func(p producer, group, topic string, generation int32) *kmsg.TxnOffsetCommitRequest {
		return &kmsg.TxnOffsetCommitRequest{
			TransactionalID: p.id, Group: group, ProducerID: p.pid, ProducerEpoch: p.epoch, Generation: generation,
			Topics: []kmsg.TxnOffsetCommitRequestTopic{{Topic: topic, TopicID: s.ids[topic], Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{
				Partition: 0, Offset: 7, LeaderEpoch: -1, Metadata: str("m"),
			}}}},
		}
	}
	if v < 5 {
		s.do("before AddOffsetsToTxn", req(p, "g", "t", -1))
		add := &kmsg.AddOffsetsToTxnRequest{TransactionalID: p.id, ProducerID: p.pid, ProducerEpoch: p.epoch, Group: "g"}
		if code := s.prepare(3, add).(*kmsg.AddOffsetsToTxnResponse).ErrorCode; code != 0 {
			s.t.Fatalf("add offsets: %s", kafka.ErrorCode(code))
		}
	}
	s.do("commits", req(p, "g", "t", -1))
	s.do("no such topic", req(p, "g", "nowhere", -1))
	if v >= 3 {
		s.do("a generation of no group", req(p, "h", "t", 3))
		s.commitAsClassicMember(func(group string, generation int32) *kmsg.TxnOffsetCommitRequest {
			return req(p, group, "t", generation)
		})
	}
	long := req(p, "g", "t", -1)
	long.Topics[0].Partitions[0].Metadata = str(strings.Repeat("m", 4097))
	s.do("metadata that is too long", long)
	mixed := req(p, "g", "t", -1)
	mixed.Topics[0].Partitions = append(mixed.Topics[0].Partitions, kmsg.TxnOffsetCommitRequestTopicPartition{Partition: 9, LeaderEpoch: -1})
	s.do("one of two partitions does not exist", mixed)
	empty := req(p, "g", "t", -1)
	empty.Topics = nil
	s.do("no topics", empty)
	s.do("an empty group id", req(p, "", "t", -1))
	s.do("an empty transactional id", req(producer{"", p.pid, p.epoch}, "g", "t", -1))
	if v >= 5 {
		group, done := s.consumerMember()
		for epoch := range int32(4) {
			r := req(p, group, "t", epoch+1)
			r.MemberID = "a"
			s.do(fmt.Sprint("consumer group: member in epoch 3 commits with epoch ", epoch+1), r)
		}
		unknown := req(p, group, "t", 3)
		unknown.MemberID = "c"
		s.do("consumer group: unknown member", unknown)
		s.do("consumer group: no member", req(p, group, "t", -1))
		done()
	}
	for _, what := range othersInOrder {
		s.do(what, req(p.others()[what], "g", "t", -1))
	}
	elsewhere := req(p, "g", "t", -1)
	elsewhere.Topics[0].Partitions[0].Partition = 9
	s.do("no such partition", elsewhere)
	s.abort(p)
	s.do("after the end", req(p, "g", "t", -1))
	if v >= 5 { // it has started the next transaction
		s.abort(p)
	}
}

// commitAsClassicMember is the part of the TxnOffsetCommit script that concerns a classic group with
// a member.
func (s *session) commitAsClassicMember(req func(group string, generation int32) *kmsg.TxnOffsetCommitRequest) {
	group := fmt.Sprint("transactional", s.version)
	member, generation := s.member(group)
	for _, c := range []struct {
		what, member string
		instance     *string
		generation   int32
	}{
		{"the member", member, nil, generation},
		{"another generation", member, nil, generation + 1},
		{"the member without a generation", member, nil, -1},
		{"unknown member", "unknown", nil, generation},
		{"unknown instance", member, str("unknown"), generation},
		{"a generation without a member", "", nil, generation},
		{"no member", "", nil, -1},
	} {
		r := req(group, c.generation)
		r.MemberID, r.InstanceID = c.member, c.instance
		s.do("classic group: "+c.what, r)
	}
	s.prepare(1, &kmsg.LeaveGroupRequest{Group: group, MemberID: member})
}

func describeProducers(topic string, partition int32) *kmsg.DescribeProducersRequest {
	return &kmsg.DescribeProducersRequest{Topics: []kmsg.DescribeProducersRequestTopic{{Topic: topic, Partitions: []int32{partition}}}}
}

// led waits until Kafka serves the newly created topic "t".
func (s *session) led() {
	s.until("the partition is led", func() bool {
		return *peerKafka == "" || s.prepare(0, describeProducers("t", 0)).(*kmsg.DescribeProducersResponse).Topics[0].Partitions[0].ErrorCode == 0
	})
}

func scriptDescribeProducers(_ int16, s *session) {
	s.coordinator()
	req := describeProducers
	s.led()
	s.do("none", req("t", 0))
	s.do("no such partition", req("t", 9))
	s.do("no such topic", req("nowhere", 0))
	s.do("an invalid topic name", req("a b", 0))
	s.do("a negative partition", req("t", -1))
}

func scriptDescribeTransactions(_ int16, s *session) {
	s.transactional("idle")
	s.do("without a transaction", &kmsg.DescribeTransactionsRequest{TransactionalIDs: []string{"idle"}})
	s.do("unknown, and without a name", &kmsg.DescribeTransactionsRequest{TransactionalIDs: []string{"unheard-of", ""}})
}

func scriptListTransactions(v int16, s *session) {
	s.transactional("listed")
	if *peerKafka == "" { // Kafka also lists the transactions of earlier scripts
		s.do("all", &kmsg.ListTransactionsRequest{DurationFilterMillis: -1})
		s.do("by state", &kmsg.ListTransactionsRequest{DurationFilterMillis: -1, StateFilters: []string{"Ongoing", "Nonsense"}})
	}
	s.do("by producer", &kmsg.ListTransactionsRequest{DurationFilterMillis: -1, ProducerIDFilters: []int64{99_999}})
	if v >= 2 {
		s.do("by pattern", &kmsg.ListTransactionsRequest{DurationFilterMillis: -1, TransactionalIDPattern: str("li.*")})
		s.do("by a wrong pattern", &kmsg.ListTransactionsRequest{DurationFilterMillis: -1, TransactionalIDPattern: str("(")})
	}
}
