// Package matrix tests eight Kafka clients against the real binary: Java, librdkafka, franz-go, Sarama,
// kafka-go, KafkaJS, kafka-python and aiokafka.
//
// TestHistories generates the history of a log from each seed, and writes it to its own topic. A model predicts
// the records that remain. Each client reads them from the start, from the middle and from a timestamp,
// through a proxy that counts its fetches. If heavy tests are enabled, a failed read is repeated on Apache
// Kafka, and it does not count if it also fails there. This command runs one client on chosen seeds:
//
//	HEAVY_TESTS=1 go test ./tests/matrix -v -run TestHistories/Sarama -seeds 7-9
//
// TestProducers generates the history of a producer from each seed: concurrent sends to several partitions,
// transactions, and faults. Each client runs each history on its own topics. Every acknowledged record must be
// stored, and in order and once if the client promises that. If heavy tests are enabled, a failed history is
// repeated on Apache Kafka, and it does not count if it fails there at least as badly. The flag -kafka runs the
// histories only on Apache Kafka.
//
// TestFailover has all clients produce and consume in groups while the nodes are killed and restarted.
//
// # Drivers
//
// Each client runs in a driver process, so that a crash fails only one read. The drivers of the Go clients are
// the test binary, and the others are in testdata. A driver prints "ready". It then reads one command from
// each line of its standard input, and runs at most one consumer in the background:
//
//	read BROKERS TOPIC CLIENT-ID ISOLATION FETCH-BYTES FROM POSITION
//	    Consume partition 0. ISOLATION is read_committed or read_uncommitted. FROM is start, offset or time.
//	join BROKERS TOPIC
//	    Consume in the group that has the name of the topic, and commit the offsets of the printed records.
//	produce BROKERS TOPIC PARTITION KEY
//	    Produce a record with acks=all, whose value is its key. Print "acked" or "rejected MESSAGE".
//	producer NAME COMMAND
//	    Run a command of the producer NAME. Each producer runs its commands in order, and concurrently with others.
//	stop
//	    Close the consumer, and print "stopped".
//
// A consumer prints "error MESSAGE" if it fails, and this line for each record:
//
//	record OFFSET TIMESTAMP KEY VALUE HEADERS
//
// KEY is hexadecimal. VALUE is the decimal CRC-32 of the value, or "null". HEADERS is "[name=value;...]".
//
// A named producer has these commands:
//
//	open BROKERS TOPICS [TRANSACTIONAL-ID]
//	    Create the producer with the client ID NAME. It is idempotent if the client supports that.
//	send TOPIC:PARTITION:KEY...
//	    Start to send the records, in one call if the client has such a call. Their values are their keys.
//	begin, commit, abort
//	    Begin or end a transaction.
//	close
//	    Discard the producer, and print nothing.
//
// It prints "NAME ok WHAT" or "NAME failed WHAT MESSAGE" for each record of a send, and for each other command.
// WHAT is the key or the command.
package matrix
