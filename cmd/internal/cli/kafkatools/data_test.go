package kafkatools

import (
	"bytes"
	"errors"
	"io"
	"regexp"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/tool"
)

// dataCluster runs the tools that produce and consume against a fake cluster.
type dataCluster struct {
	t       *testing.T
	address string
}

func newDataCluster(t *testing.T) dataCluster {
	t.Parallel()
	fake, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, "t"), kfake.SeedTopics(3, "wide"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(fake.Close)
	return dataCluster{t, fake.ListenAddrs()[0]}
}

func (d dataCluster) run(line, stdin string, out io.Writer) (status int, stderr string) {
	args := strings.Fields(line)
	found, _ := Find(args[0])
	var errs bytes.Buffer
	status = found.Main(tool.Call{
		Args: append([]string{"--bootstrap-server", d.address}, args[1:]...),
		In:   strings.NewReader(stdin), Out: out, Err: &errs, Getenv: func(string) string { return "" },
	})
	return status, errs.String()
}

// expect checks the status, and matches the whole standard output followed by the standard error.
func (d dataCluster) expect(line, stdin string, status int, pattern string) {
	d.t.Helper()
	var out bytes.Buffer
	got, stderr := d.run(line, stdin, &out)
	if text := out.String() + stderr; got != status || !regexp.MustCompile(`^`+pattern+`$`).MatchString(text) {
		d.t.Errorf("%s: got status %d and\n%s\nwant %d and\n%s", line, got, text, status, pattern)
	}
}

func (d dataCluster) committed(group string) (offsets map[int32]int64) {
	client, err := kgo.NewClient(kgo.SeedBrokers(d.address))
	if err != nil {
		d.t.Fatal(err)
	}
	defer client.Close()
	all, err := kadm.NewClient(client).FetchOffsets(d.t.Context(), group)
	if err != nil {
		d.t.Fatal(err)
	}
	offsets = map[int32]int64{}
	all.Each(func(o kadm.OffsetResponse) { offsets[o.Partition] = o.At })
	return offsets
}

const (
	produceT = "kafka-console-producer --topic t "
	consumeT = "kafka-console-consumer --topic t --from-beginning "
	total    = `Processed a total of \d+ messages\n`
)

func TestConsoleLinesAsPeopleSaveThem(t *testing.T) {
	d := newDataCluster(t)
	d.expect(produceT, "\ufeffa\r\n\r\nb\rc\n\xffd", 0, "Warning: the input starts with a byte order mark.*\n")
	var out bytes.Buffer
	d.run(consumeT+"--max-messages 5", "", &out)
	if out.String() != "\ufeffa\n\nb\nc\n\xffd\n" {
		t.Errorf("got %q", out.String())
	}
}

func TestConsoleKeysAndHeaders(t *testing.T) {
	d := newDataCluster(t)
	const reader = "--reader-property parse.key=true --reader-property parse.headers=true --reader-property null.marker=NIL "
	d.expect(produceT+reader, "a:1,b:NIL\tk\tv\nNIL\tNIL\tNIL\nbroken\nnever\tsent\t.\n", 1, "No headers delimiter found on line number 3: 'broken'\n")
	d.expect(consumeT+"--max-messages 2 --property print.key=true --property print.headers=true --property print.offset=true --property key.separator=|", "", 0,
		`Option --property is deprecated.*\nOffset:0\|a:1,b:null\|k\|v\nOffset:1\|NO_HEADERS\|null\|null\n`+total)
	const long = "--partition 0 --value-deserializer org.apache.kafka.common.serialization.LongDeserializer --max-messages 2"
	d.expect(consumeT+long, "", 1, total+"cannot print the record at offset 0 of t-0: Size of data received by LongDeserializer is not 8\n")
	d.expect(consumeT+long+" --skip-message-on-error", "", 0, "null\nERROR .*skipping.*\n"+total)
	d.expect(consumeT+"--formatter com.example.Own", "", 1, "the formatter com.example.Own is not supported.*\n.*\n")
}

func TestConsoleProducerReportsFailures(t *testing.T) {
	d := newDataCluster(t)
	large := strings.Repeat("x", 2000) + "\nsmall\n"
	d.expect(produceT+"--command-property max.request.size=1500", large, 0, "ERROR Error when sending message to topic t with key: null, value: 2000 bytes.*RecordTooLargeException.*\n")
	d.expect(produceT+"--command-property max.request.size=1500 --sync", large, 1, ".*RecordTooLargeException.*\n")
	d.expect(produceT+"--command-property acks=2", large, 1, "Invalid value 2 for configuration acks.*\n")
	d.expect("kafka-console-producer --topic missing --sync --max-block-ms 1", "a\n", 1, "(WARN .*\n)?.*Topic missing not present in metadata after 1 ms.\n")
}

type fullDisk struct{}

func (fullDisk) Write([]byte) (int, error) { return 0, errors.New("no space left on device") }

func TestConsoleConsumerCommitsWhatItPrinted(t *testing.T) {
	d := newDataCluster(t)
	d.expect(produceT, "a\nb\nc\n", 0, "")
	if status, _ := d.run(consumeT+"--group g", "", fullDisk{}); status != 1 {
		t.Errorf("got status %d although the output was lost", status)
	}
	d.expect(consumeT+"--group g --max-messages 2", "", 0, "a\nb\n"+total)
	d.expect(consumeT+"--group g --max-messages 1", "", 0, "c\n"+total)

	d.expect("kafka-console-producer --topic wide", "a\n", 0, "")
	d.expect("kafka-console-consumer --include wi.e --from-beginning --group w --max-messages 1", "", 0, "a\n"+total)
	if got := d.committed("w"); len(got) != 3 || got[0]+got[1]+got[2] != 1 {
		t.Errorf("committed %v, want the positions of all three partitions", got)
	}
	d.expect("kafka-console-consumer --topic t --partition 0 --timeout-ms 1", "", 0, "(WARN .*\n)?ERROR .*TimeoutException.*\nProcessed a total of 0 messages\n")
}

func TestPerformanceTests(t *testing.T) {
	d := newDataCluster(t)
	const rates = `[\d.]+ records/sec \([\d.]+ MB/sec\), [\d.]+ ms avg latency, [\d.]+ ms max latency, \d+ ms 50th, \d+ ms 95th, \d+ ms 99th, \d+ ms 99.9th.\n`
	d.expect("kafka-producer-perf-test --topic wide --num-records 64 --warmup-records 14 --record-size 32768 --throughput -1 --reporting-interval 600000 --command-property acks=1 linger.ms=0", "", 0,
		`Warmup first 14 records.*\n64 records sent, `+rates+`50 steady state records sent, `+rates)
	d.expect("kafka-consumer-perf-test --topic wide --num-records 64 --hide-header --date-format yyyy'y'MM", "", 0, `\d{4}y\d\d, \d{4}y\d\d, 2.0000, [\d.]+, 64, .*\n`)
	d.expect("kafka-producer-perf-test --topic t --num-records 3 --record-size 2000 --throughput -1 --command-property max.request.size=1500", "", 1,
		`0 records sent.*\nERROR .*RecordTooLargeException.*\nERROR 3 records were not acknowledged\n`)
	d.expect("kafka-e2e-latency --topic new --num-records 3 --producer-acks all --record-size 10 --num-headers 2", "", 0,
		`Topic "new" does not exist.*\n0\t[\d.E-]+\nAvg latency: [\d.]+ ms\nPercentiles: 50th = \d+, 99th = \d+, 99.9th = \d+\n`)
}

func TestVerifiableClients(t *testing.T) {
	d := newDataCluster(t)
	event := func(rest string) string { return `\{"timestamp":\d+,"name":` + regexp.QuoteMeta(rest) + `.*\}\n` }
	d.expect("kafka-verifiable-producer --topic t --max-messages 2 --value-prefix 7 --repeating-keys 1", "", 0, event(`"startup_complete"`)+
		event(`"producer_send_success","key":"0","value":"7.0","topic":"t","partition":0,"offset":0`)+
		event(`"producer_send_success","key":"0","value":"7.1","topic":"t","partition":0,"offset":1`)+
		event(`"shutdown_complete"`)+event(`"tool_data","sent":2,"acked":2,"target_throughput":-1`))
	d.expect("kafka-verifiable-consumer --topic t --group-id g --max-messages 1 --verbose", "", 0, event(`"startup_complete"`)+
		event(`"partitions_assigned","partitions":[{"topic":"t","partition":0}]`)+event(`"record_data","key":"0","value":"7.0"`)+
		event(`"records_consumed","count":1`)+event(`"offsets_committed","offsets":[{"topic":"t","partition":0,"offset":1}],"success":true`)+
		event(`"partitions_revoked"`)+event(`"shutdown_complete"`)+event(`"shutdown_requested"`))
}
