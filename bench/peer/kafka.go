package peer

import (
	"crypto/rand"
	"encoding/base64"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"

	"github.com/moldau/moldau/internal/testkit/apachekafka"
	"github.com/moldau/moldau/internal/testkit/install"
	"github.com/moldau/moldau/internal/testkit/ports"
)

// Kafka is an installation of Apache Kafka's server.
type Kafka struct{ java, jars string }

// heap holds Kafka's usual heap size and the garbage collector that its start script selects.
var heap = [...]string{"-Xmx1g", "-Xms1g", "-XX:+UseG1GC"}

// promptDeletion makes Kafka remove a deleted topic's files at once. By default it does so a minute
// later, during another run. With a delay of 0, its deletion task would spin.
var promptDeletion = [...]string{"log.segment.delete.delay.ms=100", "log.initial.task.delay.ms=100"}

// FindKafka returns the server's jars, which Maven fetches once into bin/peers. The error names any
// missing prerequisite.
func FindKafka(root string) (Kafka, error) { return find(root, "server") }

// FindStreams is like FindKafka for the Kafka Streams library.
func FindStreams(root string) (Kafka, error) { return find(root, "streams") }

// FindMirrorMaker is like FindKafka for MirrorMaker 2.
func FindMirrorMaker(root string) (Kafka, error) { return find(root, "connect") }

// FindTools is like FindKafka for Kafka's command-line tools.
func FindTools(root string) (Kafka, error) { return find(root, "tools") }

// FindFlink is like FindKafka for Flink SQL.
func FindFlink(root string) (Kafka, error) { return find(root, "flink") }

// FindClients is like FindKafka for Kafka's Java client.
func FindClients(root string) (Kafka, error) { return find(root, "clients") }

// FindParallelConsumer is like FindKafka for Confluent's Parallel Consumer.
func FindParallelConsumer(root string) (Kafka, error) { return find(root, "parallel-consumer") }

func find(root, project string) (Kafka, error) {
	java, err := exec.LookPath("java")
	if err != nil {
		return Kafka{}, fmt.Errorf("java is not installed")
	}
	dir, err := install.Jars(root, project)
	return Kafka{java, dir}, err
}

// Program returns the command that runs a Java source file with the jars.
func (k Kafka) Program(file string, args ...string) []string {
	return append([]string{k.java, "-Xmx1g", "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn", "-cp", k.jars + "/*", file}, args...)
}

// Start formats an empty data directory and starts a node that is broker and
// controller, on free ports.
func (k Kafka) Start(data string) (*Server, error) { return k.StartSet(data) }

// StartSet is like Start with additional name=value settings.
func (k Kafka) StartSet(data string, settings ...string) (*Server, error) {
	addrs, err := ports.Reserve(2)
	if err != nil {
		return nil, err
	}
	return k.start(data, newClusterID(), 1, addrs[:1], addrs[1:], settings...)
}

// StartCluster formats empty subdirectories of data and starts n combined broker and controller
// nodes on free local ports.
func (k Kafka) StartCluster(data string, n int) (*Cluster, error) {
	addrs, err := ports.Reserve(2 * n)
	if err != nil {
		return nil, err
	}
	id := newClusterID()
	starts := make([]func() (*Server, error), n)
	for i := range n {
		starts[i] = func() (*Server, error) {
			return k.start(filepath.Join(data, fmt.Sprint(i+1)), id, i+1, addrs[:n], addrs[n:])
		}
	}
	return newCluster("kafka", starts)
}

func newClusterID() string {
	var id [16]byte
	_, _ = rand.Read(id[:]) // never fails
	id[0] &= 0x7f           // Kafka's command would parse a leading "-" as an option
	return base64.RawURLEncoding.EncodeToString(id[:])
}

// start starts the node with the given ID.
func (k Kafka) start(data, cluster string, id int, clients, controllers []string, settings ...string) (*Server, error) {
	if err := os.MkdirAll(data, 0o755); err != nil {
		return nil, err
	}
	launcher := apachekafka.Launcher{Jars: k.jars, Flags: heap[:]}
	cmd, err := launcher.Prepare(data+".properties", apachekafka.Node{
		ClusterID: cluster, ID: id, Address: clients[id-1], Controllers: controllers, LogDirs: []string{data},
		Properties: slices.Concat(promptDeletion[:], settings),
	})
	if err != nil {
		return nil, err
	}
	return Start(Spec{Name: "kafka", Addr: clients[id-1], Data: data, Command: cmd.Args})
}
