package matrix

import (
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"

	"github.com/moldau/moldau/internal/testkit/peer"
	"github.com/moldau/moldau/tests/confluent"
	"github.com/moldau/moldau/tests/framework"
	"github.com/moldau/moldau/tests/framework/kafkajvm"
)

// client is a Kafka client library.
type client struct {
	name string
	// install returns a function that builds the command of the driver. It skips the test if a peer is missing.
	install func(*testing.T) func() *exec.Cmd
	// ignoresTransactions is set if the consumer delivers aborted records and markers, as it does with any broker.
	ignoresTransactions bool
	// plainProducer is set if the producer is neither idempotent nor transactional, so that it may repeat records.
	plainProducer bool
	// unorderedSends is set if the records of concurrent sends may be stored in any order.
	unorderedSends bool
	// reusesSequences is set if the producer can lose records on any broker after a Produce request has failed.
	reusesSequences bool
}

func goClients() []client {
	return []client{
		{name: "franz-go", install: goDriver("franz-go")},
		{name: "Sarama", install: goDriver("Sarama")},
		{
			name: "kafka-go", install: goDriver("kafka-go"),
			ignoresTransactions: true, plainProducer: true, unorderedSends: true,
		},
	}
}

func allClients() []client {
	return append(goClients(), []client{
		{name: "Java", install: javaDriver},
		{name: "librdkafka", install: pythonDriver(confluent.Python, "librdkafka_driver.py")},
		{name: "KafkaJS", install: kafkaJSDriver, unorderedSends: true, reusesSequences: true},
		{name: "kafka-python", install: pythonDriver(purePython, "kafka_python_driver.py")},
		{name: "aiokafka", install: pythonDriver(purePython, "aiokafka_driver.py")},
	}...)
}

// forEachClient runs a subtest for each client. They mostly wait, so all run concurrently regardless of -parallel.
func forEachClient(t *testing.T, clients []client, test func(*testing.T, client)) {
	var running sync.WaitGroup
	for _, c := range clients {
		running.Go(func() { t.Run(c.name, func(t *testing.T) { test(t, c) }) })
	}
	running.Wait()
}

func goDriver(name string) func(*testing.T) func() *exec.Cmd {
	return func(t *testing.T) func() *exec.Cmd {
		self, err := os.Executable()
		if err != nil {
			t.Fatal(err)
		}
		return func() *exec.Cmd {
			cmd := exec.Command(self)
			cmd.Env = append(os.Environ(), driverEnv+"="+name)
			return cmd
		}
	}
}

func javaDriver(t *testing.T) func() *exec.Cmd {
	jars := kafkajvm.Clients(t)
	jars.Flags = append(jars.Flags, "-XX:+UseSerialGC")
	return func() *exec.Cmd { return jars.Command(filepath.Join("testdata", "Driver.java")) }
}

// purePython returns an interpreter with kafka-python, aiokafka and their codecs.
func purePython(t testing.TB) string {
	t.Helper()
	return framework.Python(t, "python-clients", "kafka-python==3.0.13", "aiokafka==0.15.0",
		"cramjam==2.16.0", "crc32c==2.9.post0", "lz4==4.4.5", "python-snappy==0.7.3", "zstandard==0.26.0")
}

func pythonDriver(interpreter func(testing.TB) string, script string) func(*testing.T) func() *exec.Cmd {
	return func(t *testing.T) func() *exec.Cmd {
		python := interpreter(t)
		return func() *exec.Cmd { return exec.Command(python, "-B", filepath.Join("testdata", script)) }
	}
}

func kafkaJSDriver(t *testing.T) func() *exec.Cmd {
	program := peer.Program(t, "node")
	dir := framework.NPM(t, "kafkajs", "kafkajs@2.2.4", "kafkajs-snappy@1.1.0", "lz4js@0.2.0", "fzstd@0.1.1")
	return func() *exec.Cmd {
		cmd := exec.Command(program, filepath.Join("testdata", "kafkajs_driver.cjs"))
		cmd.Env = append(os.Environ(), "NODE_PATH="+filepath.Join(dir, "node_modules"), "KAFKAJS_NO_PARTITIONER_WARNING=1")
		return cmd
	}
}
