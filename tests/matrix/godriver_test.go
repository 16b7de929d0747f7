package matrix

import (
	"bufio"
	"context"
	"fmt"
	"hash/crc32"
	"os"
	"strings"
	"sync"
	"testing"
	"time"
)

// driverEnv makes the test binary run as the driver of the Go client that it names.
const driverEnv = "MATRIX_DRIVER"

// These settings shorten the tests. The drivers in testdata use the same values.
const (
	fetchWait         = 100 * time.Millisecond
	retryBackoff      = 250 * time.Millisecond
	commitInterval    = 200 * time.Millisecond
	heartbeatInterval = 500 * time.Millisecond
	sessionTimeout    = 6 * time.Second
	// producerRetries lets a producer outlast the restart of a broker, if its default does not.
	producerRetries = 400
)

func TestMain(m *testing.M) {
	name := os.Getenv(driverEnv)
	if name == "" {
		os.Exit(m.Run())
	}
	libraries := map[string]library{"franz-go": &franzGo{}, "Sarama": &saramaLibrary{}, "kafka-go": &kafkaGo{}}
	err := serve(libraries[name])
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// library implements the commands of a driver with a Go client. read and join run until ctx ends.
type library interface {
	read(ctx context.Context, c command) error
	join(ctx context.Context, c command) error
	produce(c command) error
	open(c openCommand) (goProducer, error)
}

// command holds the arguments of any command.
type command struct {
	read
	brokers   []string
	topic     string
	clientID  string
	partition int32
	key       []byte
}

func parseCommand(line string) (verb string, c command, err error) {
	verb, arguments, _ := strings.Cut(line, " ")
	var brokers string
	switch verb {
	case "read":
		_, err = fmt.Sscan(arguments, &brokers, &c.topic, &c.clientID, &c.isolation, &c.fetchBytes, &c.from, &c.position)
	case "join":
		_, err = fmt.Sscan(arguments, &brokers, &c.topic)
	case "produce":
		_, err = fmt.Sscan(arguments, &brokers, &c.topic, &c.partition, &c.key)
	}
	c.brokers = strings.Split(brokers, ",")
	return verb, c, err
}

// serve runs the commands on the standard input.
func serve(l library) error {
	var consumer sync.WaitGroup
	stop := func() {}
	start := func(consume func(context.Context, command) error, c command) {
		ctx, cancel := context.WithCancel(context.Background())
		stop = cancel
		consumer.Go(func() {
			err := consume(ctx, c)
			if ctx.Err() == nil {
				printError("error", err)
			}
		})
	}
	named := namedProducers{}
	fmt.Println("ready")
	lines := bufio.NewScanner(os.Stdin)
	for lines.Scan() {
		verb, c, err := parseCommand(lines.Text())
		if err != nil {
			return err
		}
		switch verb {
		case "producer":
			named.dispatch(l, strings.Fields(lines.Text())[1:])
		case "read":
			start(l.read, c)
		case "join":
			start(l.join, c)
		case "stop":
			stop()
			consumer.Wait()
			fmt.Println("stopped")
		case "produce":
			err := l.produce(c)
			if err != nil {
				printError("rejected", err)
				continue
			}
			fmt.Println("acked")
		}
	}
	return lines.Err()
}

func printError(kind string, err error) {
	fmt.Println(kind, strings.ReplaceAll(fmt.Sprint(err), "\n", " "))
}

// printRecord prints a record. headers has the form "name=value;...".
func printRecord(offset int64, timestamp time.Time, key, value []byte, headers string) {
	checksum := "null"
	if value != nil {
		checksum = fmt.Sprint(crc32.ChecksumIEEE(value))
	}
	fmt.Printf("record %d %d %x %s [%s]\n", offset, timestamp.UnixMilli(), key, checksum, headers)
}
