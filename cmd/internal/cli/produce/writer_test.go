package produce

import (
	"bytes"
	"context"
	"errors"
	"io"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/cmd/internal/cli/clitest"
	"github.com/moldau/moldau/cmd/internal/cli/consume"
	"github.com/moldau/moldau/internal/client/clikit"
)

// rejectAll returns a response that rejects every batch of a request.
func rejectAll(req *kmsg.ProduceRequest, why *kerr.Error) *kmsg.ProduceResponse {
	resp := req.ResponseKind().(*kmsg.ProduceResponse)
	for _, topic := range req.Topics {
		response := kmsg.NewProduceResponseTopic()
		response.Topic, response.TopicID = topic.Topic, topic.TopicID
		partition := kmsg.NewProduceResponseTopicPartition()
		partition.ErrorCode, partition.BaseOffset = why.Code, -1
		response.Partitions = append(response.Partitions, partition)
		resp.Topics = append(resp.Topics, response)
	}
	return resp
}

// slowPartitioner delays the second record until the client library has finished the first. The
// library allows this while it is loading the topic's metadata.
type slowPartitioner struct {
	calls int
	done  chan struct{}
}

func (s *slowPartitioner) OnProduceRecordUnbuffered(*kgo.Record, error) {
	select {
	case s.done <- struct{}{}:
	default:
	}
}

func (s *slowPartitioner) partition(*kgo.Record, int) int {
	if s.calls++; s.calls == 2 {
		<-s.done
	}
	return 0
}

// A client without the topic's metadata sends buffered records while more are being added. When
// such a client resends lines, none is duplicated or lost.
func TestResendWithNewClient(t *testing.T) {
	fake, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, "t"))
	if err != nil {
		t.Fatal(err)
	}
	defer fake.Close()
	fake.ControlKey(int16(kmsg.Produce), func(r kmsg.Request) (kmsg.Response, error, bool) {
		fake.KeepControl()
		req := r.(*kmsg.ProduceRequest)
		if !bytes.Contains(req.Topics[0].Partitions[0].Records, []byte("bad")) {
			return nil, nil, false
		}
		return rejectAll(req, kerr.InvalidRecord), nil, true
	})
	var errs bytes.Buffer
	a := &clikit.App{Out: io.Discard, Err: &errs, Brokers: fake.ListenAddrs()[0], Timeout: 10 * time.Second}
	p := &producer{topic: "t", codec: "none", acks: "all", rejections: newRejections(), batchBytes: new(atomic.Int32)}
	p.batchBytes.Store(messageBytesDefault)
	opts, err := producerOpts(a, p)
	if err != nil {
		t.Fatal(err)
	}
	client, err := a.Dial(t.Context(), opts...)
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	a.Connector().ObserveProduce(true, p.rejections.observe)
	slow := &slowPartitioner{done: make(chan struct{}, 1)}
	w := &writer{app: a, p: p, client: client, retry: &lazyClient{open: func(ctx context.Context) (*kgo.Client, error) {
		return a.Dial(ctx, append(opts, kgo.RecordPartitioner(kgo.BasicConsistentPartitioner(func(string) func(*kgo.Record, int) int { return slow.partition })), kgo.WithHooks(slow))...)
	}}}
	defer w.retry.close()
	var window []*outgoing
	for i, text := range []string{"first", "bad", "2", "3", "4", "5"} {
		window = append(window, &outgoing{line: i + 1, record: &kgo.Record{Topic: "t", Value: []byte(text)}})
	}
	if err := errors.Join(w.write(t.Context(), window), w.report(window)); err != nil {
		t.Fatal(err)
	}
	if err := w.finish(nil); err == nil || !strings.HasPrefix(err.Error(), "1 line skipped: line 2 was rejected: ") {
		t.Errorf("got %v", err)
	}
	if got, want := clitest.RunCommand(consume.Command, "t", "-e", "-b", a.Brokers), "first\n2\n3\n4\n5\n"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
