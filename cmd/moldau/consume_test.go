package main

import (
	"bytes"
	"errors"
	"io"
	"os"
	"strings"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// closedPipe is an output whose reader has exited.
type closedPipe struct{}

func (closedPipe) Write([]byte) (int, error) { return 0, syscall.EPIPE }

// Records that were not written to the output are not committed, and the member leaves the group
// immediately.
func TestConsumeIntoAClosedPipe(t *testing.T) {
	fake := fakeCluster(t, 1)
	none := func(string) string { return "" }
	command := func(args ...string) []string { return append(args, "-b", fake.ListenAddrs()[0]) }
	var out, errs bytes.Buffer
	if status := run(command("produce", "t"), strings.NewReader("a\nb\n"), &out, &errs, none); status != 0 {
		t.Fatal(errs.String())
	}
	errs.Reset()
	if status := run(command("consume", "t", "-g", "g"), nil, closedPipe{}, &errs, none); status != 0 || errs.Len() > 0 {
		t.Fatalf("exit %d, %s", status, errs.String())
	}
	out.Reset()
	if status := run(command("consume", "t", "-g", "g", "-n", "2"), nil, &out, &errs, none); status != 0 || out.String() != "a\nb\n" {
		t.Errorf("exit %d, then %q, %s", status, out.String(), errs.String())
	}
}

// A partition with an unknown end offset does not count as fully read. It does not prevent reading
// other partitions.
func TestConsumeWithUnknownEndOffset(t *testing.T) {
	fake := fakeCluster(t, 2)
	env := map[string]string{"MOLDAU_BROKERS": fake.ListenAddrs()[0]}
	invoke(env, "a\n", "produce", "t", "-p", "1")
	fake.ControlKey(int16(kmsg.ListOffsets), func(req kmsg.Request) (kmsg.Response, error, bool) {
		fake.KeepControl()
		resp := req.ResponseKind().(*kmsg.ListOffsetsResponse)
		for _, requested := range req.(*kmsg.ListOffsetsRequest).Topics {
			topic := kmsg.NewListOffsetsResponseTopic()
			topic.Topic = requested.Topic
			for _, p := range requested.Partitions {
				partition := kmsg.NewListOffsetsResponseTopicPartition()
				partition.Partition, partition.Offset, partition.LeaderEpoch = p.Partition, p.Timestamp+2, 0 // timestamp -2 requests the start, and -1 the end
				if p.Partition == 0 {
					partition.Offset, partition.ErrorCode = -1, kerr.UnknownServerError.Code
				}
				topic.Partitions = append(topic.Partitions, partition)
			}
			resp.Topics = append(resp.Topics, topic)
		}
		return resp, nil, true
	})
	if got := invoke(env, "", "consume", "t", "-e", "-p", "1"); got != "a\n" {
		t.Errorf("the other partition: %s", got)
	}
	if got := invoke(env, "", "consume", "t", "-e"); !strings.HasPrefix(got, "stderr: moldau: offsets of t-0: UNKNOWN_SERVER_ERROR") || !strings.HasSuffix(got, "exit 1\n") {
		t.Errorf("both: %s", got)
	}
}

// The command exits when the reader of its output exits, even if there is no further record to
// write.
func TestConsumeIntoAnAbandonedPipe(t *testing.T) {
	fake := fakeCluster(t, 1)
	none := func(string) string { return "" }
	var errs bytes.Buffer
	if status := run([]string{"produce", "t", "-b", fake.ListenAddrs()[0]}, strings.NewReader("a\nb\n"), io.Discard, &errs, none); status != 0 {
		t.Fatal(errs.String())
	}
	errs.Reset()
	reader, writer, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer writer.Close()
	head := make(chan error, 1)
	go func() {
		_, err := reader.Read(make([]byte, 2))
		head <- errors.Join(err, reader.Close())
	}()
	if status := run([]string{"consume", "t", "-g", "g", "-b", fake.ListenAddrs()[0]}, nil, writer, &errs, none); status != 0 || errs.Len() > 0 {
		t.Errorf("exit %d, %s", status, errs.String())
	}
	if err := <-head; err != nil {
		t.Error(err)
	}
}

// After an interrupt, an unresponsive coordinator delays the exit by at most the timeout.
func TestConsumeLeavesASilentCoordinator(t *testing.T) {
	fake := fakeCluster(t, 1)
	ended := make(chan struct{})
	fake.ControlKey(int16(kmsg.JoinGroup), func(kmsg.Request) (kmsg.Response, error, bool) {
		if err := syscall.Kill(os.Getpid(), syscall.SIGINT); err != nil { // the running command handles the signal
			t.Error(err)
		}
		<-ended
		return nil, errors.New("too late"), true
	})
	invoke(map[string]string{"MOLDAU_BROKERS": fake.ListenAddrs()[0]}, "", "consume", "t", "-g", "g", "--timeout", "500ms")
	close(ended)
}

// interruptEndless fails the test and interrupts the command if the command keeps fetching.
func interruptEndless(t *testing.T, fake *kfake.Cluster) {
	const fetchesMax = 10 // each empty fetch takes half a second
	fetches := 0
	fake.ControlKey(int16(kmsg.Fetch), func(kmsg.Request) (kmsg.Response, error, bool) {
		if fetches++; fetches == fetchesMax {
			t.Error("the command continues after the end")
			if err := syscall.Kill(os.Getpid(), syscall.SIGINT); err != nil { // the running command handles the signal
				t.Error(err)
			}
		}
		return nil, nil, false
	})
}

// The command does not wait for records that were deleted before the group read them.
func TestConsumeToAnEndThatIsDeleted(t *testing.T) {
	fake := fakeCluster(t, 1)
	env := map[string]string{"MOLDAU_BROKERS": fake.ListenAddrs()[0]}
	invoke(env, "a\nb\n", "produce", "t")
	if got := invoke(env, "", "consume", "t", "-g", "g", "-n", "1"); got != "a\n" {
		t.Fatal(got)
	}
	if err := fake.DeleteRecords("t", 0, -1); err != nil {
		t.Fatal(err)
	}
	interruptEndless(t, fake)
	if got := invoke(env, "", "consume", "t", "-g", "g", "-e"); got != "" {
		t.Errorf("got %s", got)
	}
}

// The command skips aborted records, and does not wait for an open transaction.
func TestConsumeToAnOpenTransaction(t *testing.T) {
	fake := fakeCluster(t, 1)
	env := map[string]string{"MOLDAU_BROKERS": fake.ListenAddrs()[0]}
	invoke(env, "a\n", "produce", "t")
	begin := func(id string) *kgo.Client {
		producer, err := kgo.NewClient(kgo.SeedBrokers(fake.ListenAddrs()...), kgo.TransactionalID(id))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(producer.Close)
		record := &kgo.Record{Topic: "t", Value: []byte(id)}
		err = errors.Join(producer.BeginTransaction(), producer.ProduceSync(t.Context(), record).FirstErr())
		if err != nil {
			t.Fatal(err)
		}
		return producer
	}
	aborted := begin("aborted")
	begin("open")
	err := aborted.EndTransaction(t.Context(), kgo.TryAbort) // its marker follows the last stable offset
	if err != nil {
		t.Fatal(err)
	}
	const warning = "an open transaction ends the output of t-0 at offset 2;"
	for _, c := range []struct {
		flag, want string
		warns      bool
	}{
		{flag: "--offset=start", want: "a\n", warns: true},
		{flag: "--until=2", want: "a\n"},
		{flag: "--read-committed", want: "a\n"},
		{flag: "--read-committed=false", want: "a\naborted\nopen\n"},
	} {
		got := invoke(env, "", "consume", "t", "-e", c.flag)
		var values string
		for line := range strings.Lines(got) {
			if !strings.Contains(line, warning) {
				values += line
			}
		}
		if values != c.want || (values != got) != c.warns {
			t.Errorf("%s: got %s", c.flag, got)
		}
	}
}
