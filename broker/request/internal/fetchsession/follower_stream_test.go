package fetchsession

import (
	"testing"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/replica"
)

// streams is a session whose partitions have one log directory each, unless a test changes that.
type streams struct {
	t *testing.T
	*Follower
}

func newStreams(t *testing.T) streams {
	return streams{t, NewFollowers(FollowersConfig{PartitionsMax: 1000}).Open(nil)}
}

// request requests a partition at an offset that the follower has synced.
func (s streams) request(partition int32, offset int64, grant Grant) {
	r := &Request{Topics: []Topic{{}}, Partitions: []Requested{{Index: partition, Offset: offset, Follows: Position{Durable: offset, Grant: grant}}}}
	s.Supersede(r)
	s.Update(r)
}

func (s streams) at(partition int32) int { return s.Index(kafka.TopicPartition{Partition: partition}) }

func (s streams) report(partition int32, durable int64) {
	s.Report(&kafka.DurableReport{Positions: []kafka.ReportedPosition{{ID: kafka.TopicPartition{Partition: partition}, Durable: durable}}})
}

// send responds with one more record of 100 bytes, and checks the response's step.
func (s streams) send(partition int32, sent Sent, want replica.StreamStep) {
	s.t.Helper()
	p := s.Part(s.at(partition))
	p.Result = replica.FetchAnswer{Streams: true}
	p.Result.Plan.UpTo = p.Cursor().Offset + 1
	if step, suspended := s.Respond(s.at(partition), sent, 100); step != want || suspended == want.Continues() {
		s.t.Fatalf("partition %d: step %d, suspended %t; want step %d", partition, step, suspended, want)
	}
}

func TestOnlyACompleteResponseWithAGrantStartsAStream(t *testing.T) {
	s := newStreams(t)
	s.request(0, 5, Grant{})
	s.send(0, SentAll, replica.StreamNone)
	s.request(0, 6, Grant{Directory: directoriesMax, Window: 1000})
	s.send(0, SentAll, replica.StreamNone)
	if s.AcceptsStreams() {
		t.Error("a follower without a usable grant gets several responses")
	}
	s.request(0, 7, Grant{Window: 1000})
	s.send(0, SentOther, replica.StreamNone)
	s.request(0, 8, Grant{Window: 1000})
	s.send(0, SentAll, replica.StreamFirst)
	s.send(0, SentAll, replica.StreamNext)
	s.send(0, SentOther, replica.StreamLast)
}

func TestFullWindowEndsOnlyTheStreamsOfItsDirectory(t *testing.T) {
	s := newStreams(t)
	s.request(0, 0, Grant{Directory: 0, Window: 200})
	s.request(1, 0, Grant{Directory: 1, Window: 200})
	s.request(2, 0, Grant{Directory: 1, Window: 200})
	s.send(0, SentAll, replica.StreamFirst)
	s.send(1, SentAll, replica.StreamFirst)
	s.send(2, SentAll, replica.StreamFirst)
	s.send(1, SentAll, replica.StreamLast)
	for durable := range int64(10) {
		s.send(0, SentAll, replica.StreamNext)
		s.report(0, durable+1)
	}
	s.send(0, SentAll, replica.StreamNext)
	s.send(0, SentAll, replica.StreamLast)
}

func TestStreamQueriesCarryOnlyWhatTheFollowerSaid(t *testing.T) {
	s := newStreams(t)
	expect := func(offset, durable int64) {
		t.Helper()
		if q := s.ShardQuery(s.at(0), 2, 20); q.Ask.Offset != offset || q.Position.Durable != durable || !q.Streaming {
			t.Fatalf("the query is %+v, want offset %d and durable end %d", q, offset, durable)
		}
	}
	s.request(0, 5, Grant{Window: 1000})
	s.send(0, SentAll, replica.StreamFirst)
	s.send(0, SentAll, replica.StreamNext)
	expect(7, 5)
	s.report(0, 6)
	expect(7, 6)

	s.request(0, 5, Grant{Window: 1000}) // the follower has lost the record that it reported
	s.send(0, SentAll, replica.StreamFirst)
	expect(6, 5)
}

func TestFollowerOutsideTheISRLearnsThatItsStreamEnds(t *testing.T) {
	s := newStreams(t)
	s.request(0, 5, Grant{Window: 1000})
	s.send(0, SentAll, replica.StreamFirst)
	s.Part(s.at(0)).Result = replica.FetchAnswer{Diverging: replica.EpochEnd{Epoch: replica.NoEpoch}}
	if _, urgent, _ := s.Collect(nil); !urgent {
		t.Error("the end of the stream waits for other updates")
	}
	if step, suspended := s.Respond(s.at(0), SentOffsets, 0); step != replica.StreamLast || !suspended {
		t.Errorf("step %d, suspended %t", step, suspended)
	}
}
