// Package transactions implements kafka-transactions, which inspects and aborts transactions.
package transactions

import (
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/java"
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/options"
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/tool"
	"github.com/moldau/moldau/internal/client/admin/adminclient"
)

// Tool returns kafka-transactions.
func Tool() tool.Tool {
	return tool.Tool{Name: "kafka-transactions", Class: "org.apache.kafka.tools.TransactionsCommand", Summary: "Inspect transactions, and find and abort hanging ones.", Run: run}
}

func parser() options.Parser {
	topic, partition := options.String("topic", "NAME", "topic of the partition"), options.Int("partition", "N", "index of the partition")
	broker := options.Int("broker-id", "ID", "query this broker instead of the leader")
	return options.Parser{
		Argparse: true, HelpStatus: 1,
		Options: []options.Option{tool.BootstrapServer().Required(), tool.CommandConfig(), options.Flag("version", "print the version").Alias("v")},
		Commands: []options.Parser{
			{Name: "list", Summary: "List transactional IDs.", Options: []options.Option{
				options.Long("duration-filter", "MS", "select transactions that have run for longer").Default("-1"),
				options.String("transactional-id-pattern", "REGEX", "select matching IDs"),
			}},
			{Name: "describe", Summary: "Print the state of a transactional ID.", Options: []options.Option{options.String("transactional-id", "ID", "ID to describe").Required()}},
			{Name: "describe-producers", Summary: "List the producers of a partition.", Options: []options.Option{broker, topic.Required(), partition.Required()}},
			{Name: "abort", Summary: "Abort a hanging transaction in one partition.", Options: []options.Option{
				topic.Required(), partition.Required(),
				options.Long("start-offset", "OFFSET", "first offset of the transaction"),
				options.Long("producer-id", "ID", "producer of the transaction, instead of --start-offset"),
				options.Short("producer-epoch", "EPOCH", "epoch of the producer"),
				options.Int("coordinator-epoch", "EPOCH", "epoch of the coordinator"),
			}},
			{Name: "find-hanging", Summary: "List open transactions that their coordinators do not know.", Options: []options.Option{
				broker, topic, partition, options.Int("max-transaction-timeout", "MINUTES", "ignore transactions with newer records").Default("15"),
			}},
			{Name: "forceTerminateTransaction", Summary: "Abort the transaction of an ID, and fence its producer.", Options: []options.Option{
				options.String("transactionalId", "ID", "ID to fence").Required(),
			}},
		},
	}
}

type session struct {
	*tool.Call
	client *adminclient.Client
}

func run(c *tool.Call) error {
	if err := c.Parse(parser()); err != nil {
		return err
	}
	client, err := c.Admin()
	if err != nil {
		return err
	}
	s := session{c, client}
	return map[string]func() error{
		"list": s.list, "describe": s.describe, "describe-producers": s.describeProducers,
		"abort": s.abort, "find-hanging": s.findHanging, "forceTerminateTransaction": s.terminate,
	}[c.Command]()
}

// failed returns an error that names the operation, or nil if err is nil.
func failed(err error, format string, args ...any) error {
	if err == nil {
		return nil
	}
	return tool.Failf("Failed to %s: %w", fmt.Sprintf(format, args...), err)
}

// listing is a transactional ID with its coordinator.
type listing struct {
	kmsg.ListTransactionsResponseTransactionState
	coordinator int32
}

func (s session) listings(req kmsg.Request) (all []listing, err error) {
	cluster, err := s.client.Cluster()
	if err != nil {
		return nil, err
	}
	for _, id := range java.Ints(cluster.IDs()) {
		resp, err := adminclient.Do[*kmsg.ListTransactionsResponse](s.client, adminclient.To(id), req)
		if err != nil {
			return nil, err
		}
		for _, state := range resp.TransactionStates {
			all = append(all, listing{state, id})
		}
	}
	return all, nil
}

func (s session) list() error {
	req, version := &kmsg.ListTransactionsRequest{DurationFilterMillis: s.Long("duration-filter")}, int16(0)
	if pattern := s.String("transactional-id-pattern"); pattern != "" {
		req.TransactionalIDPattern, version = &pattern, 2
	} else if req.DurationFilterMillis >= 0 {
		version = 1
	}
	all, err := s.listings(adminclient.AtLeast(version, req))
	if err != nil {
		return failed(err, "list transactions")
	}
	table := tool.NewTabTable("TransactionalId", "Coordinator", "ProducerId", "TransactionState")
	for _, l := range all {
		table.Add(l.TransactionalID, l.coordinator, l.ProducerID, l.TransactionState)
	}
	s.Printf("%s", table)
	return nil
}

// transaction returns the state of a transactional ID, and the partitions of its open transaction.
func (s session) transaction(id string) (state kmsg.DescribeTransactionsResponseTransactionState, partitions []adminclient.Partition, err error) {
	resp, err := adminclient.Do[*kmsg.DescribeTransactionsResponse](s.client, adminclient.TxnCoordinator(id), &kmsg.DescribeTransactionsRequest{TransactionalIDs: []string{id}})
	if err != nil {
		return state, nil, err
	}
	state, err = adminclient.Only(resp.TransactionStates)
	for _, t := range state.Topics {
		partitions = append(partitions, adminclient.Expand(t.Topic, t.Partitions)...)
	}
	return state, java.Partitions(partitions), err
}

func (s session) describe() error {
	id := s.String("transactional-id")
	state, partitions, err := s.transaction(id)
	var coordinator adminclient.Node
	if err == nil {
		coordinator, err = s.client.Coordinator(adminclient.TxnCoordinator(id))
	}
	if err != nil {
		return failed(err, "describe transaction state of transactional-id `%s`", id)
	}
	var start, duration any = "None", "None"
	if state.StartTimestamp >= 0 {
		start, duration = state.StartTimestamp, time.Now().UnixMilli()-state.StartTimestamp
	}
	table := tool.NewTabTable("CoordinatorId", "TransactionalId", "ProducerId", "ProducerEpoch", "TransactionState", "TransactionTimeoutMs",
		"CurrentTransactionStartTimeMs", "TransactionDurationMs", "TopicPartitions")
	table.Add(coordinator.ID, id, state.ProducerID, state.ProducerEpoch, state.State, state.TimeoutMillis, start, duration, java.Join(partitions, ","))
	s.Printf("%s", table)
	return nil
}

// terminate starts a new producer epoch, which makes the coordinator abort the open transaction.
func (s session) terminate() error {
	const transactionTimeout = 30 * time.Second
	id, req := s.String("transactionalId"), kmsg.NewPtrInitProducerIDRequest()
	req.TransactionalID, req.TransactionTimeoutMillis = &id, int32(transactionTimeout.Milliseconds())
	return failed(s.client.Change(adminclient.TxnCoordinator(id), req), "force terminate transactionalId `%s`", id)
}
